# The client library with a fake server, and kvctl without a node.
starling_test(test_client LABEL unit
  SOURCES
    async_client_test.cc
    client_test.cc
    cli_test.cc
    early_expiries_test.cc
    endpoints_test.cc
    failover_test.cc
    foreign_text_test.cc
    golden_dumps_test.cc
    import_journal_test.cc
    key_holders_test.cc
    lease_test.cc
    packed_commands_test.cc
    plain_changes_test.cc
    rdb_reader_test.cc
    redis_changes_test.cc
    redis_reply_test.cc
    redis_url_test.cc
    replica_test.cc
    resume_point_test.cc
    routing_test.cc
    selection_test.cc
    session_calls_test.cc
    slot_imports_test.cc
    vote_test.cc
    fake_server.cc
  DEPS starling_client starling_cli starling_wire)
# As in client/CMakeLists.txt: g++ does not see that Asio frees its coroutine frames with the function that fits.
target_compile_options(test_client PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)
set_source_files_properties(golden_dumps_test.cc PROPERTIES
  COMPILE_DEFINITIONS STARLING_DUMPS="${CMAKE_CURRENT_SOURCE_DIR}/dumps")

# Real processes: the scenarios of tests/e2e/client_scenarios.py.
add_test(NAME e2e_client COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run client_scenarios)
set_tests_properties(e2e_client PROPERTIES LABELS e2e TIMEOUT 600
  ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
starling_test_target(e2e_client NEEDS kvd kvctl example_counter example_cart example_leaderboard example_async)

# tests/e2e/feed_scenarios.py runs it beside real nodes.
starling_executable(live_library_test SOURCES live_library_test.cc DEPS starling_client lib::doctest)
target_compile_options(live_library_test PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)

starling_executable(live_service_test SOURCES live_service_test.cc DEPS starling_client lib::doctest)
target_compile_options(live_service_test PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)
add_test(NAME e2e_library COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run library_scenarios)
set_tests_properties(e2e_library PROPERTIES LABELS e2e TIMEOUT 900
  ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
starling_test_target(e2e_library NEEDS kvd kvctl live_service_test example_job_service)

starling_executable(escrow_buyer SOURCES escrow_buyer.cc DEPS starling_client)
target_compile_options(escrow_buyer PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)
add_test(NAME e2e_escrow COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run -j 3 escrow_scenarios)  # they mostly wait
set_tests_properties(e2e_escrow PROPERTIES LABELS e2e TIMEOUT 900
  ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
starling_test_target(e2e_escrow NEEDS kvd kvctl escrow_buyer)

# Another project that uses the installed library.
add_test(NAME client_consumer
  COMMAND ${PROJECT_SOURCE_DIR}/tests/consumer/run.sh ${PROJECT_BINARY_DIR} ${CMAKE_CXX_COMPILER})
set_tests_properties(client_consumer PROPERTIES LABELS e2e TIMEOUT 300)
starling_test_target(client_consumer NEEDS starling_client)
add_test(NAME client_fetched COMMAND ${PROJECT_SOURCE_DIR}/tests/consumer/fetch.sh ${CMAKE_CXX_COMPILER})
set_tests_properties(client_fetched PROPERTIES LABELS e2e TIMEOUT 300)
starling_test_target(client_fetched)
