# kvbench measures whole nodes. Each bench_* measures one mechanism with Google Benchmark.
starling_executable(kvbench
  SOURCES
    kvbench/main.cc
    kvbench/all.cc
    kvbench/application_workloads.cc
    kvbench/beyond_memory.cc
    kvbench/cluster.cc
    kvbench/cold.cc
    kvbench/cold_counts.cc
    kvbench/converge.cc
    kvbench/cores.cc
    kvbench/counts.cc
    kvbench/leftovers.cc
    kvbench/load.cc
    kvbench/machine_load.cc
    kvbench/memory.cc
    kvbench/overload.cc
    kvbench/patterns.cc
    kvbench/processes.cc
    kvbench/reconcile.cc
    kvbench/redis.cc
    kvbench/report.cc
    kvbench/resp.cc
    kvbench/resp_load.cc
    kvbench/scale.cc
    kvbench/servers.cc
    kvbench/sets.cc
    kvbench/slow_node.cc
    kvbench/start.cc
    kvbench/strong.cc
    kvbench/subcommands.cc
    kvbench/sustained_load.cc
    kvbench/threads.cc
    kvbench/train.cc
    kvbench/workloads.cc
    kvbench/write_connection.cc
  DEPS starling_client starling_replica starling_rocksdb lib::cli11 lib::json lib::fmt lib::asio)
if(NOT STARLING_SANITIZE)
  target_link_options(kvbench PRIVATE -static-libstdc++ -static-libgcc)
endif()
execute_process(COMMAND git -C ${PROJECT_SOURCE_DIR} describe --always --dirty
  OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
# Set for one file only, so that a new commit recompiles only this file.
set_source_files_properties(kvbench/report.cc PROPERTIES
  COMPILE_DEFINITIONS "STARLING_COMMIT=\"${commit}\";STARLING_BUILD_TYPE=\"${CMAKE_BUILD_TYPE}\";STARLING_VERSION=\"${PROJECT_VERSION}\"")

starling_executable(bench_crdt SOURCES micro/crdt_bench.cc DEPS starling_crdt lib::benchmark)
starling_executable(bench_cells SOURCES micro/cells_bench.cc DEPS starling_replica starling_memory_store lib::benchmark)
starling_executable(bench_resp SOURCES micro/resp_bench.cc kvbench/application_workloads.cc kvbench/resp.cc kvbench/workloads.cc
  DEPS starling_resp starling_wire starling_memory_store lib::benchmark lib::fmt)
