# kvbench measures whole nodes. Each bench_* measures one mechanism with Google Benchmark.
starling_executable(kvbench
  SOURCES
    main.cc
    all.cc
    application_workloads.cc
    cluster.cc
    cold.cc
    converge.cc
    leftovers.cc
    load.cc
    machine_load.cc
    memory.cc
    overload.cc
    processes.cc
    reconcile.cc
    redis.cc
    report.cc
    resp.cc
    resp_load.cc
    scale.cc
    servers.cc
    sets.cc
    slow_node.cc
    start.cc
    subcommands.cc
    threads.cc
    train.cc
    workloads.cc
  DEPS starling_client starling_replica starling_rocksdb lib::cli11 lib::json lib::fmt lib::asio)
if(NOT STARLING_SANITIZE)
  target_link_options(kvbench PRIVATE -static-libstdc++ -static-libgcc)
endif()
execute_process(COMMAND git -C ${PROJECT_SOURCE_DIR} describe --always --dirty
  OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
# Set for one file only, so that a new commit recompiles only this file.
set_source_files_properties(report.cc PROPERTIES
  COMPILE_DEFINITIONS "STARLING_COMMIT=\"${commit}\";STARLING_BUILD_TYPE=\"${CMAKE_BUILD_TYPE}\";STARLING_VERSION=\"${PROJECT_VERSION}\"")

starling_executable(bench_crdt SOURCES crdt_bench.cc DEPS starling_crdt lib::benchmark)
starling_executable(bench_cells SOURCES cells_bench.cc DEPS starling_replica lib::benchmark)
starling_executable(bench_replica SOURCES replica_bench.cc DEPS starling_replica lib::benchmark)
starling_executable(bench_door SOURCES door_bench.cc application_workloads.cc resp.cc workloads.cc DEPS starling_resp starling_wire lib::benchmark lib::fmt)
starling_executable(bench_keyspace SOURCES keyspace_bench.cc DEPS starling_replica starling_rocksdb lib::benchmark)
