# starling_raft: the core of cowsql's libraft, without its I/O and its old interface (decision 0063). Without the archive there is no
# such target.
include(StarlingSources)
starling_source_archive(raft_archive raft ${PROJECT_BINARY_DIR} OPTIONAL)
if(NOT raft_archive)
  message(WARNING "Without the source of libraft, kvd has no strong keys, and the simulator is not built.")
  return()
endif()

set(raft_root ${PROJECT_BINARY_DIR}/raft-0.22.1)
if(NOT EXISTS ${raft_root}/include/raft.h)
  file(ARCHIVE_EXTRACT INPUT ${raft_archive} DESTINATION ${PROJECT_BINARY_DIR} TOUCH)
  set(enable_v0 no)
  configure_file(${raft_root}/include/raft.h.in ${raft_root}/include/raft.h @ONLY)
endif()

enable_language(C)
file(GLOB raft_sources ${raft_root}/src/*.c)
list(FILTER raft_sources EXCLUDE REGEX "/(uv[a-z_]*|compress|fixture|legacy|log|snapshot|syscall)\\.c$")
add_library(starling_raft STATIC ${raft_sources})
target_include_directories(starling_raft SYSTEM PUBLIC ${raft_root}/include)
# These replace our options. The library keeps its assertions, and without zeroed variables it sends uninitialized fields.
set_target_properties(starling_raft PROPERTIES UNITY_BUILD OFF C_COMPILER_LAUNCHER "${CMAKE_CXX_COMPILER_LAUNCHER}"
                      COMPILE_OPTIONS "-w;-O1;-UNDEBUG;-ftrivial-auto-var-init=zero")
