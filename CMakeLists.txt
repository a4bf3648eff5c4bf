# Starling: a replicated CRDT key-value store. `./dev` is the usual way in; presets are in CMakePresets.json.
cmake_minimum_required(VERSION 3.25)
project(starling VERSION 0.3.0 LANGUAGES CXX)

# A project that takes this one by FetchContent or add_subdirectory gets the client library alone.
if(PROJECT_IS_TOP_LEVEL)
  set(client_only OFF)
else()
  set(client_only ON)
endif()
option(STARLING_CLIENT_ONLY "Build only the client library" ${client_only})
option(STARLING_TESTS "Build the tests and the simulator" ON)
option(STARLING_BENCH "Build kvbench and the micro benchmarks" ON)
option(STARLING_WERROR "Turn warnings of g++ into errors (CI does)" OFF)
option(STARLING_MUTANTS "Add sim_mutants, outside `all`" OFF)
option(STARLING_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
set(STARLING_SANITIZE "" CACHE STRING "Empty, address,undefined or thread")
set(STARLING_PROFILE "" CACHE STRING "Empty, or a stage of `./dev optimize`: record, use")
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "Build type" FORCE)
endif()

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(GNUInstallDirs)
include(StarlingFlags)      # language, warnings, sanitizers, ccache, output folder
include(StarlingLibraries)  # starling_find_libraries: lib::rocksdb, lib::capnp, ...
include(StarlingTargets)    # starling_library, starling_executable, starling_test

# Each layer is a target of its own, so that a dependency on a higher layer fails to link.
# tools/check_borders.py checks the #include lines.
if(STARLING_CLIENT_ONLY)
  foreach(folder crdt wire client)
    add_subdirectory(${folder})
  endforeach()
  return()
endif()
include(CTest)
foreach(folder crdt wire storage server client)
  add_subdirectory(${folder})
endforeach()
if(STARLING_BENCH)
  add_subdirectory(bench)
endif()
if(STARLING_TESTS)
  add_subdirectory(tests)
endif()
add_subdirectory(deploy/package)
include(StarlingPackages)
