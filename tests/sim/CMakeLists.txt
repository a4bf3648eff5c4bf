# The simulator: never Asio, never RocksDB.
starling_library(starling_simulator
  SOURCES
    checkers/answers.cc
    checkers/conflicts.cc
    checkers/disks.cc
    checkers/documents.cc
    checkers/entries.cc
    checkers/expiry.cc
    checkers/peers.cc
    world/blocked_clients.cc
    world/clients.cc
    world/cluster.cc
    world/cluster_disks.cc
    world/commands.cc
    checkers/coverage.cc
    base/describe.cc
    world/redis_port.cc
    world/faults.cc
    world/faulty_store.cc
    world/feed_reader.cc
    world/fiber_command.cc
    checkers/final_checks.cc
    oracle/history.cc
    checkers/judge.cc
    checkers/judge_answers.cc
    checkers/judge_disks.cc
    checkers/linearizability.cc
    mutants.cc
    world/network.cc
    world/operator.cc
    oracle/oracle.cc
    oracle/act.cc
    oracle/document.cc
    oracle/entries.cc
    oracle/native.cc
    oracle/redis.cc
    oracle/redis_json.cc
    oracle/redis_lists.cc
    oracle/redis_streams.cc
    oracle/redis_sorted_sets.cc
    oracle/reference_state.cc
    oracle/remove_wins.cc
    scenarios/scenarios.cc
    scenarios/admission.cc
    scenarios/keys.cc
    scenarios/conflicts.cc
    scenarios/copies.cc
    scenarios/documents.cc
    scenarios/evictions.cc
    scenarios/expiry.cc
    scenarios/feeds.cc
    scenarios/fitness.cc
    scenarios/formats.cc
    scenarios/catching_up.cc
    scenarios/clocks.cc
    scenarios/busy_nodes.cc
    scenarios/operators.cc
    scenarios/origins.cc
    scenarios/preloads.cc
    scenarios/repairs.cc
    scenarios/tombstones.cc
    scenarios/semantics.cc
    scenarios/slow_links.cc
    scenarios/states.cc
    scenarios/strong_members.cc
    scenarios/strong_requests.cc
    scenarios/strong_waits.cc
    scenarios/voters.cc
    strong_seed.cc
    world/strong_clients.cc
    world/strong_operator.cc
    world/voters.cc
    scenarios/waiting.cc
    seed.cc
    seeds.cc
    scenarios/semantics_table.cc
    world/simulated_files.cc
    scenarios/stage.cc
    world/talk.cc
    base/trace.cc
    workers.cc
    many_shards.cc
    split_seed.cc
    scenarios/shards.cc
    scenarios/splits.cc
    scenarios/zones.cc
    scenarios/leaders.cc
  DEPS starling_echoes starling_replica starling_resp starling_strong starling_wire starling_memory_store)
set_source_files_properties(scenarios/semantics_table.cc PROPERTIES
  COMPILE_DEFINITIONS STARLING_SEMANTICS="${PROJECT_SOURCE_DIR}/tests/semantics.txt")
starling_executable(sim SOURCES sim_main.cc DEPS starling_simulator)

# add_mutants(LIBRARY [SOURCE...]) compiles a library, or these of its sources, a second time for sim_mutants. The linker
# takes these objects instead of those in the library.
function(add_mutants library)
  set(sources ${ARGN})
  if(NOT sources)
    get_target_property(sources ${library} SOURCES)
  endif()
  get_target_property(folder ${library} SOURCE_DIR)
  list(TRANSFORM sources PREPEND ${folder}/)
  set(twin ${library}_mutants)
  add_library(${twin} OBJECT EXCLUDE_FROM_ALL ${sources})
  target_link_libraries(${twin} PRIVATE ${library})
  target_compile_definitions(${twin} PUBLIC STARLING_MUTANTS)
  # A twin runs once, and is rarely built after a small edit. Large batches read the headers less often.
  target_compile_options(${twin} PRIVATE $<$<CONFIG:Release>:-O1>)
  set_target_properties(${twin} PROPERTIES UNITY_BUILD_BATCH_SIZE 64)
  target_link_libraries(sim_mutants PRIVATE ${twin})
endfunction()

if(STARLING_MUTANTS)
  starling_executable(sim_mutants SOURCES sim_main.cc DEPS starling_simulator)
  set_target_properties(sim_mutants PROPERTIES EXCLUDE_FROM_ALL ON)
  add_mutants(starling_crdt)
  add_mutants(starling_echoes)
  add_mutants(starling_replica)
  add_mutants(starling_strong)
  add_mutants(starling_resp resp/session/multi_state.cc resp/session/take_or_wait.cc resp/session/waiters.cc
    resp/commands/change_list.cc)
endif()

if(NOT STARLING_SANITIZE)  # as kvd
  foreach(program sim sim_mutants)
    if(TARGET ${program})
      target_link_libraries(${program} PRIVATE lib::mimalloc)
      target_link_options(${program} PRIVATE -static-libstdc++ -static-libgcc)
    endif()
  endforeach()
endif()
add_test(NAME sim_seeds COMMAND sim --seeds 50 --jobs 1)
add_test(NAME sim_determinism COMMAND sim --seeds 5 --seed 7000 --jobs 1 --determinism)
add_test(NAME sim_strong COMMAND sim --strong --seeds 10 --seed 5 --jobs 1 --determinism)
add_test(NAME sim_splits COMMAND sim --splits --seeds 20 --jobs 1 --determinism)
add_test(NAME sim_shards COMMAND sim --shards 10)
add_test(NAME sim_scenarios COMMAND sim --scenarios)
set_tests_properties(sim_seeds sim_determinism sim_strong sim_splits sim_shards sim_scenarios PROPERTIES LABELS "sim;core" TIMEOUT 300)
starling_test_target(sim_seeds sim_determinism sim_strong sim_splits sim_shards sim_scenarios NEEDS sim)
if(TARGET kvd AND CMAKE_BUILD_TYPE STREQUAL "Release")
  add_test(NAME sim_no_mutants COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/no_mutants.py ${PROJECT_SOURCE_DIR} $<TARGET_FILE:kvd>)
  set_tests_properties(sim_no_mutants PROPERTIES LABELS "sim;core")
  starling_test_target(sim_no_mutants NEEDS kvd)
endif()
