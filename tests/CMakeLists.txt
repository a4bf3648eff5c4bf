# Each layer has one doctest program. To add a test file, add its name to the list of its layer.
# Labels: unit (pure, fast, also run under sanitizers), sim (simulator), e2e (real processes), core (`./dev test`).
add_library(doctest_main OBJECT support/doctest_main.cc)
target_link_libraries(doctest_main PUBLIC lib::doctest)
add_custom_target(unit_tests)

starling_test(test_crdt LABEL unit OPTIMIZED
  SOURCES
    crdt/allocation_test.cc
    crdt/causality_test.cc
    crdt/bitmap_test.cc
    crdt/cell_key_test.cc
    crdt/cell_test.cc
    crdt/coded_symbols_test.cc
    crdt/counter_example_test.cc
    crdt/digest_test.cc
    crdt/dotted_cell_test.cc
    crdt/entry_test.cc
    crdt/history_test.cc
    crdt/hostile_bytes_test.cc
    crdt/hybrid_clock_test.cc
    crdt/hyperloglog_test.cc
    crdt/list_test.cc
    crdt/stream_test.cc
    crdt/stream_group_test.cc
    crdt/origin_totals_test.cc
    crdt/payload_test.cc
    crdt/run_test.cc
    crdt/short_string_test.cc
    crdt/small_worlds_test.cc
    crdt/string_test.cc
    crdt/total_test.cc
    crdt/varint_test.cc
    crdt/version_vector_test.cc
  DEPS starling_crdt lib::rapidcheck)
# This file replaces operator new. If it is joined with others, g++ warns that they free memory of malloc.
set_source_files_properties(crdt/allocation_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set_tests_properties(test_crdt PROPERTIES TIMEOUT 14400)  # --deep runs a million cases per type

starling_test(test_wire LABEL unit
  SOURCES
    wire/atomic_file_test.cc
    wire/codec_test.cc
    wire/frame_test.cc
    wire/glob_test.cc
    wire/golden_test.cc
    wire/hostile_test.cc
    wire/reply_parser_test.cc
    wire/slots_test.cc
    common/text_test.cc
    wire/trace_context_test.cc
  DEPS starling_wire starling_file starling_text starling_trace_context)

starling_test(test_storage LABEL unit OPTIMIZED
  SOURCES
    storage/crash_test.cc
    storage/failing_disk_test.cc
    storage/file_copy_test.cc
    storage/full_compaction_test.cc
    storage/incoming_folder_test.cc
    storage/log_segment_test.cc
    storage/replica_crash_test.cc
    storage/rocksdb_store_damage_test.cc
    storage/rocksdb_store_open_test.cc
    storage/rocksdb_store_space_test.cc
    storage/rocksdb_store_test.cc
    storage/segment_log_test.cc
    storage/state_database_test.cc
    storage/state_faults_test.cc
    storage/state_folder_test.cc
    storage/store_contract_test.cc
    storage/store_random_runs_test.cc
  DEPS starling_memory_store starling_rocksdb starling_replica)
starling_executable(storage_crash_child  # killed by crash_test.cc
  SOURCES storage/storage_crash_child.cc
  DEPS starling_rocksdb)
starling_executable(replica_crash_child  # killed by replica_crash_test.cc
  SOURCES storage/replica_crash_child.cc
  DEPS starling_rocksdb starling_replica)
add_dependencies(test_storage storage_crash_child replica_crash_child)

starling_test(test_disk_format LABEL unit
  SOURCES storage/disk_format_test.cc
  DEPS starling_resp starling_turns starling_disk starling_memory_store)
target_compile_definitions(test_disk_format PRIVATE STARLING_GOLDEN="${PROJECT_SOURCE_DIR}/tests/golden")

if(NOT STARLING_SANITIZE)  # a sanitizer has an allocator of its own
  set(tests_of_malloc server/replica/memtable_memory_test.cc server/replica/transaction_work_test.cc)
endif()
starling_test(test_replica LABEL unit OPTIMIZED
  SOURCES
    server/replica/backup_test.cc
    server/replica/bloom_filter_test.cc
    server/replica/cells_test.cc
    server/replica/channels_test.cc
    server/replica/checkpoint_scheduler_test.cc
    server/replica/checkpoint_test.cc
    server/replica/commands_test.cc
    server/replica/conflict_journal_test.cc
    server/replica/conflicts_test.cc
    server/replica/counter_test.cc
    server/replica/backfills_test.cc
    server/replica/counts_test.cc
    server/replica/deadlines_test.cc
    server/replica/digests_test.cc
    server/replica/deadline_clocks_test.cc
    server/replica/expiry_test.cc
    server/replica/export_test.cc
    server/replica/gate_test.cc
    server/replica/keyspace_events_test.cc
    server/replica/object_rows_test.cc
    server/replica/object_table_test.cc
    server/replica/small_objects_test.cc
    server/replica/preload_test.cc
    server/replica/rank_tree_test.cc
    server/replica/row_sorter_test.cc
    server/replica/hold_buffer_test.cc
    server/replica/join_test.cc
    server/replica/flush_test.cc
    server/replica/keyspace_history_test.cc
    server/replica/transfer_indexer_test.cc
    server/replica/key_count_test.cc
    server/replica/key_uses_test.cc
    server/replica/expiring_bytes_test.cc
    server/replica/volatile_keys_test.cc
    server/replica/keyspace_test.cc
    server/replica/linear_hash_map_test.cc
    server/replica/log_index_test.cc
    server/replica/truncation_points_test.cc
    server/replica/counter_tombstones_test.cc
    server/replica/salvage_test.cc
    server/replica/scan_cursors_test.cc
    server/replica/scan_page_test.cc
    server/replica/seals_test.cc
    server/replica/members_test.cc
    server/replica/op_outcome_test.cc
    server/replica/replicator_test.cc
    server/replica/replicator_handshake_test.cc
    server/replica/replicator_links_test.cc
    server/replica/replicator_members_test.cc
    server/replica/peer_clock_test.cc
    server/replica/push_pace_test.cc
    server/replica/round_trip_test.cc
    server/replica/replicator_push_pull_test.cc
    server/replica/position_index_test.cc
    server/replica/memtable_lists_test.cc
    server/replica/streams_test.cc
    server/replica/object_writer_test.cc
    server/replica/upgrade_test.cc
    server/replica/consumer_groups_test.cc
    server/replica/score_index_test.cc
    server/replica/state_check_test.cc
    server/replica/state_comparison_test.cc
    server/replica/traced_writes_test.cc
    server/replica/tracked_keys_test.cc
    server/replica/stored_digest_test.cc
    server/replica/stored_filter_test.cc
    ${tests_of_malloc}
    server/replica/memtable_test.cc
    server/replica/transaction_order_test.cc
    server/replica/transaction_test.cc
    server/replica/two_writers_test.cc
    server/replica/waiting_requests_test.cc
    server/replica/write_barrier_test.cc
  DEPS starling_replica starling_memory_store)

starling_test(test_resp LABEL unit
  SOURCES
    server/resp/bad_inputs_test.cc
    server/resp/bitmaps_test.cc
    server/resp/json_test.cc
    server/resp/blocking_test.cc
    server/resp/waiting_test.cc
    server/resp/backfill_waits_test.cc
    server/resp/cold_keys_test.cc
    server/resp/command_table_test.cc
    server/resp/command_info_test.cc
    server/resp/command_memory_test.cc
    server/resp/cluster_test.cc
    server/resp/connection_test.cc
    server/resp/crdt_commands_test.cc
    server/resp/pubsub_test.cc
    server/resp/traces_test.cc
    server/resp/tracking_test.cc
    server/resp/latency_test.cc
    server/resp/server_commands_test.cc
    server/resp/dump_test.cc
    server/resp/geo_test.cc
    server/resp/hash_deadlines_test.cc
    server/resp/hashes_test.cc
    server/resp/hyperloglogs_test.cc
    server/resp/keys_test.cc
    server/resp/full_memory_test.cc
    server/resp/lists_test.cc
    server/resp/streams_test.cc
    server/resp/consumer_groups_test.cc
    server/resp/native_commands_test.cc
    server/resp/one_entry_test.cc
    server/resp/random_commands_test.cc
    server/resp/scripts_test.cc
    server/resp/long_scripts_test.cc
    server/resp/discarded_runs_test.cc
    server/resp/sets_test.cc
    server/resp/sort_test.cc
    server/resp/sorted_sets_test.cc
    server/resp/strings_test.cc
    server/resp/transactions_test.cc
    server/resp/turns_test.cc
    server/resp/reply_writer_test.cc
    server/resp/load_shedder_test.cc
    server/resp/lookahead_test.cc
    server/resp/overload_test.cc
    server/resp/request_parser_test.cc
    server/resp/elements_test.cc
    fuzz/resp_commands.cc
    fuzz/resp_play.cc
    fuzz/resp_value.cc
  DEPS starling_resp starling_turns starling_memory_store)
starling_test(test_users LABEL unit
  SOURCES
    server/resp/user_rules_test.cc
    server/resp/users_apart_test.cc
    server/resp/users_test.cc
  DEPS starling_resp starling_turns starling_memory_store starling_tls lib::rapidcheck)
starling_executable(command_table_json  # read by differential/differential.py
  SOURCES server/resp/command_table_json.cc
  DEPS starling_resp)
starling_executable(command_docs  # prints docs/reference/commands.md
  SOURCES server/resp/command_docs.cc
  DEPS starling_resp)
add_test(NAME command_docs COMMAND command_docs --check ${PROJECT_SOURCE_DIR}/docs/reference/commands.md)
set_tests_properties(command_docs PROPERTIES LABELS unit)
add_dependencies(unit_tests command_docs)

starling_test(test_rest LABEL unit
  SOURCES
    server/rest/http_parser_test.cc
    server/rest/operation_test.cc
    server/rest/results_test.cc
  DEPS starling_rest)

starling_test(test_scripts LABEL unit
  SOURCES
    server/scripts/interpreter_test.cc
    server/scripts/libraries_test.cc
  DEPS starling_scripts)

starling_test(test_node LABEL unit
  SOURCES
    server/config/address_test.cc
    server/config/config_test.cc
    server/net/dialer_test.cc
    server/net/listeners_test.cc
    server/runtime/driver_test.cc
    server/net/read_coalescing_test.cc
    server/runtime/host_test.cc
    server/http/http_test.cc
    server/telemetry/history_test.cc
    server/telemetry/lag_meter_test.cc
    server/telemetry/metrics_test.cc
    server/node/node_test.cc
    server/net/resp_listener_test.cc
    server/net/send_queue_test.cc
    server/net/socket_set_test.cc
    server/net/tls_connection_test.cc
    server/security/tls_files_test.cc
    server/traces/traces_test.cc
    server/config/url_test.cc
    server/runtime/worker_test.cc
  DEPS starling_node starling_memory_store)
set_source_files_properties(server/config/config_test.cc PROPERTIES
  COMPILE_DEFINITIONS STARLING_SAMPLE_CONFIG="${PROJECT_SOURCE_DIR}/deploy/package/kvd.toml")

starling_test(test_tls LABEL unit
  SOURCES
    common/tls/certificate_test.cc
    common/tls/channel_test.cc
  DEPS starling_tls)

add_subdirectory(client)

starling_test(test_backup LABEL unit
  SOURCES
    backup/backup_file_test.cc
  DEPS starling_cli)

if(TARGET starling_raft)
  starling_test(test_strong LABEL unit SOURCES server/raft/codec_test.cc server/raft/voter_test.cc DEPS starling_strong)
  add_subdirectory(sim)
else()  # CMake has warned that the source of libraft is missing
  add_test(NAME simulator_needs_libraft COMMAND false)
  set_tests_properties(simulator_needs_libraft PROPERTIES LABELS "sim;core")
  add_custom_target(sim)
endif()
add_subdirectory(fuzz)

# The tools test themselves.
# Runs the same tests with commands over more than two cells as long commands.
add_test(NAME resp_in_turns COMMAND test_resp)
set_tests_properties(resp_in_turns PROPERTIES LABELS unit ENVIRONMENT "STARLING_TEST_IN_TURNS=2")
starling_test_target(resp_in_turns NEEDS test_resp)
add_test(NAME check_borders_self_test COMMAND ${PROJECT_SOURCE_DIR}/tools/check_borders.py --self-test)
add_test(NAME check_rules_self_test COMMAND ${PROJECT_SOURCE_DIR}/tools/check_rules.py --self-test)
add_test(NAME check_links_self_test COMMAND ${PROJECT_SOURCE_DIR}/tools/check_links.py --self-test)
add_test(NAME check_messages_self_test COMMAND ${PROJECT_SOURCE_DIR}/tools/check_messages.py --self-test)
add_test(NAME check_semantics_self_test COMMAND ${PROJECT_SOURCE_DIR}/tools/check_semantics.py --self-test)
set_tests_properties(check_borders_self_test check_rules_self_test check_links_self_test check_messages_self_test check_semantics_self_test PROPERTIES LABELS tools)
starling_test_target(check_borders_self_test check_rules_self_test check_links_self_test check_messages_self_test check_semantics_self_test)
# Checks that the table of docs/internals/simulation.md matches the sources, and that every mutant is hunted.
add_test(NAME simulation_tables COMMAND ${PROJECT_SOURCE_DIR}/tools/simulation_tables.py --check)
add_test(NAME simulation_tables_self_test COMMAND ${PROJECT_SOURCE_DIR}/tools/simulation_tables.py --self-test)
add_test(NAME metrics_table COMMAND ${PROJECT_SOURCE_DIR}/tools/metrics_table.py --check)
add_test(NAME metrics_table_self_test COMMAND ${PROJECT_SOURCE_DIR}/tools/metrics_table.py --self-test)
set_tests_properties(simulation_tables simulation_tables_self_test metrics_table metrics_table_self_test PROPERTIES LABELS tools)
starling_test_target(simulation_tables simulation_tables_self_test metrics_table metrics_table_self_test)
add_test(NAME usage_tables COMMAND ${PROJECT_SOURCE_DIR}/tools/usage_tables.py $<TARGET_FILE:kvctl> --check)
set_tests_properties(usage_tables PROPERTIES LABELS tools)
starling_test_target(usage_tables NEEDS kvctl)

# The scenarios of tests/e2e, which run real processes.
foreach(shim fault_shim stall_shim json_module)
  add_library(${shim} MODULE e2e/support/${shim}.cc)
  set_target_properties(${shim} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  target_link_libraries(${shim} PRIVATE ${CMAKE_DL_LIBS})
endforeach()
add_test(NAME e2e_faults COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run fault_scenarios thread_scenarios)
add_test(NAME e2e_faults_tls COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run fault_scenarios)  # the same with TLS between nodes
add_test(NAME e2e_cluster COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run
  start_scenarios semantics_scenarios session_scenarios kvctl_scenarios cluster_scenarios expiry_scenarios away_scenarios
  ended_field_scenarios notification_scenarios queue_scenarios script_scenarios format_scenarios cache_scenarios)
add_test(NAME e2e_doors COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run
  current_command_scenarios daily_use_scenarios remove_wins_scenarios json_tool_scenarios json_scenarios
  copy_scenarios bitmap_scenarios busy_scenarios door_scenarios overload_scenarios resp_scenarios config_scenarios bad_input_scenarios trace_scenarios)
add_test(NAME e2e_operation COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run
  admission_scenarios recovery_scenarios procedure_scenarios setup_procedure_scenarios
  deploy_scenarios monitoring_scenarios page_scenarios backup_scenarios file_backup_scenarios operator_scenarios dev_scenarios
  diagnosis_scenarios runner_scenarios tarball_scenarios systemd_scenarios undo_scenarios schedule_scenarios)
add_test(NAME e2e_disk COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run disk_scenarios damage_scenarios corrupt_copy_scenarios file_copy_scenarios power_scenarios memory_scenarios
  cold_scenarios command_memory_scenarios preload_scenarios rewrite_scenarios upgrade_scenarios)
add_test(NAME e2e_dataset COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run dataset_scenarios)
# Clients and tools that were written for Redis.
add_test(NAME e2e_redis_clients COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run
  redis_py_scenarios redis_tools_scenarios node_client_scenarios migration_scenarios example_scenarios tutorial_scenarios
  lock_scenarios lua_application_scenarios celery_scenarios rq_scenarios
  follow_scenarios follow_resume_scenarios redis_cluster_scenarios import_scenarios import_loss_scenarios source_scenarios
  current_server_scenarios other_source_scenarios switch_scenarios shard_client_scenarios)
add_test(NAME e2e_shard_transfers COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run shard_transfer_scenarios)
add_test(NAME e2e_large_values COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run -j 5 large_value_scenarios)  # they mostly wait
add_test(NAME e2e_feed COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run feed_scenarios edge_scenarios mqtt_scenarios)
add_test(NAME e2e_mirror COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run -j 4  # they mostly wait for slow links
  mirror_link_scenarios mirror_recovery_scenarios)
add_test(NAME e2e_edge_operation COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run edge_report_scenarios edge_user_scenarios)
add_test(NAME e2e_failover COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run failover_scenarios sentinel_scenarios helm_scenarios)
add_test(NAME e2e_fitness COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run -j 4  # they mostly wait for timeouts
  worker_fault_scenarios fitness_scenarios)
add_test(NAME e2e_strong COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run strong_scenarios strong_procedure_scenarios)
add_test(NAME e2e_strong_waits COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run -j 3 strong_wait_scenarios)  # they mostly wait
add_test(NAME e2e_strong_libraries COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run strong_library_scenarios)
add_test(NAME e2e_strong_faults COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run strong_fault_scenarios)
add_test(NAME e2e_shards COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run -j 4  # a split mostly waits for seals
  split_scenarios shard_procedure_scenarios shard_scenarios)
add_test(NAME e2e_tls COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run tls_scenarios pki_scenarios user_scenarios page_access_scenarios)
add_test(NAME e2e_rest COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run rest_client_scenarios rest_scenarios)
set_tests_properties(e2e_rest PROPERTIES LABELS e2e TIMEOUT 1500 SKIP_RETURN_CODE 77 ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
starling_test_target(e2e_rest NEEDS kvd kvctl)
add_test(NAME e2e_zones COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run -j 3 zone_scenarios)  # they mostly wait
set_tests_properties(e2e_zones PROPERTIES LABELS e2e TIMEOUT 1500 ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
starling_test_target(e2e_zones NEEDS kvd kvctl)
set_tests_properties(e2e_cluster e2e_doors e2e_operation e2e_faults e2e_disk e2e_dataset e2e_redis_clients e2e_failover e2e_tls
  e2e_feed e2e_fitness e2e_shards e2e_strong e2e_strong_waits e2e_strong_libraries e2e_strong_faults PROPERTIES LABELS e2e TIMEOUT 1500 SKIP_RETURN_CODE 77
  ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(e2e_shard_transfers e2e_large_values e2e_mirror e2e_edge_operation PROPERTIES LABELS e2e TIMEOUT 1500
  ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
starling_test_target(e2e_shard_transfers e2e_large_values e2e_mirror e2e_edge_operation NEEDS kvd kvctl)
set_tests_properties(e2e_faults_tls PROPERTIES LABELS e2e TIMEOUT 1500 SKIP_RETURN_CODE 77
  ENVIRONMENT "STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};STARLING_TLS=1")
# Clients of the failover scenarios have a mount namespace. Its copy of a loop disk would outlive the power cut of that disk.
set_tests_properties(e2e_failover e2e_disk e2e_faults e2e_faults_tls e2e_shards e2e_strong_waits e2e_strong_faults PROPERTIES RESOURCE_LOCK mounts)
set_tests_properties(e2e_dataset PROPERTIES PROCESSORS 2 TIMEOUT 1800)
starling_test_target(e2e_doors NEEDS kvd kvctl json_module)
starling_test_target(e2e_cluster e2e_operation e2e_disk e2e_dataset e2e_redis_clients e2e_tls NEEDS kvd kvctl)
starling_test_target(e2e_feed NEEDS kvd kvctl example_local_copy live_library_test)
starling_test_target(e2e_failover e2e_faults e2e_faults_tls e2e_fitness e2e_strong_waits NEEDS kvd kvctl fault_shim)
starling_test_target(e2e_shards e2e_strong e2e_strong_libraries NEEDS kvd kvctl)
starling_test_target(e2e_strong_faults NEEDS kvd kvctl sim fault_shim)

if(STARLING_BENCH)
  # Checks the form of kvbench's output, not its figures.
  add_test(NAME e2e_bench COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run bench_scenarios)
  add_test(NAME e2e_bench_scripts COMMAND ${PROJECT_SOURCE_DIR}/tests/e2e/run -j 4 bench_script_scenarios)  # they mostly sleep
  set_tests_properties(e2e_bench e2e_bench_scripts PROPERTIES LABELS e2e TIMEOUT 1500 SKIP_RETURN_CODE 77
    ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  starling_test_target(e2e_bench e2e_bench_scripts NEEDS kvbench kvd kvctl)
endif()

# The budget holds for the optimized code of g++ on x86-64.
if(TARGET kvbench AND CMAKE_BUILD_TYPE STREQUAL "Release" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_test(NAME bench_budget COMMAND kvbench counts --budget ${PROJECT_SOURCE_DIR}/bench/budget.json)
  set_tests_properties(bench_budget PROPERTIES LABELS e2e PROCESSORS 2 TIMEOUT 600)
  starling_test_target(bench_budget NEEDS kvbench kvd)
endif()

# The test suite of Redis, without its slow units.
add_test(NAME e2e_redis_suite COMMAND ${PROJECT_SOURCE_DIR}/tests/redis_suite/run.py --quick)
add_test(NAME e2e_redis_suite_strong COMMAND ${PROJECT_SOURCE_DIR}/tests/redis_suite/run.py --quick --strong)
set_tests_properties(e2e_redis_suite e2e_redis_suite_strong PROPERTIES LABELS e2e TIMEOUT 1500 SKIP_RETURN_CODE 77
  ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
starling_test_target(e2e_redis_suite e2e_redis_suite_strong NEEDS kvd kvctl)

# Sends the same commands to Redis and to kvd (docs/internals/testing.md). The self-test needs no kvd.
add_test(NAME differential_self_test COMMAND ${PROJECT_SOURCE_DIR}/tests/differential/differential.py --self-test --seed 1)
set_tests_properties(differential_self_test PROPERTIES LABELS e2e TIMEOUT 600
  ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
starling_test_target(differential_self_test NEEDS command_table_json)
add_test(NAME e2e_redis COMMAND ${PROJECT_SOURCE_DIR}/tests/differential/differential.py --commands 340000 --counts --seed 1)
add_test(NAME e2e_redis_in_turns
  COMMAND ${PROJECT_SOURCE_DIR}/tests/differential/differential.py --commands 20000 --in-turns --seed 2)
add_test(NAME e2e_redis_scripts
  COMMAND ${PROJECT_SOURCE_DIR}/tests/differential/differential.py --families scripts --commands 10000 --seed 3)
add_test(NAME e2e_redis_roaming
  COMMAND ${PROJECT_SOURCE_DIR}/tests/differential/differential.py --roaming --commands 10000 --seed 4)
add_test(NAME e2e_redis_roaming_large
  COMMAND ${PROJECT_SOURCE_DIR}/tests/differential/differential.py --roaming --large --commands 3000 --seed 5)
add_test(NAME e2e_redis_strong
  COMMAND ${PROJECT_SOURCE_DIR}/tests/differential/differential.py --strong --commands 5000 --seed 6)
add_test(NAME e2e_redis_8_8
  COMMAND ${PROJECT_SOURCE_DIR}/tests/differential/differential.py --current redis-server-8.8 --commands 15000 --seed 7)
add_test(NAME e2e_valkey_9_1
  COMMAND ${PROJECT_SOURCE_DIR}/tests/differential/differential.py --current valkey-server-9.1 --commands 5000 --seed 8)
set_tests_properties(e2e_redis_8_8 e2e_valkey_9_1 PROPERTIES SKIP_RETURN_CODE 77)
set(differential_tests e2e_redis_8_8 e2e_valkey_9_1 e2e_redis e2e_redis_in_turns e2e_redis_scripts e2e_redis_roaming e2e_redis_roaming_large e2e_redis_strong)
set_tests_properties(${differential_tests} PROPERTIES LABELS e2e TIMEOUT 1500
  ENVIRONMENT STARLING_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
starling_test_target(${differential_tests} NEEDS command_table_json kvd kvctl)

# `./dev test` runs these, the unit tests and the simulator. They need no clients of other languages, no browser and no proxy.
set(core_tests e2e_cluster e2e_faults e2e_redis)
set_property(TEST ${core_tests} resp_in_turns command_docs usage_tables simulation_tables metrics_table APPEND PROPERTY LABELS core)
set_tests_properties(e2e_cluster e2e_redis e2e_redis_clients PROPERTIES COST 1000)  # the longest start first
starling_test_target(core_tests NEEDS ${core_tests} unit_tests sim)
