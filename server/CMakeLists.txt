# Raft, the settings and the messages of strong keys.
include(StarlingRaft)
starling_library(starling_strong
  SOURCES
    raft/codec.cc
    raft/raft_state.cc
    raft/settings.cc
    raft/voter.cc
  DEPS starling_messages)
if(TARGET starling_raft)
  target_sources(starling_strong PRIVATE raft/raft_engine.cc)
  target_link_libraries(starling_strong PUBLIC starling_raft)
else()
  target_sources(starling_strong PRIVATE raft/without_raft.cc)
endif()

# The sans-IO core.
starling_library(starling_replica
  SOURCES
    replica/base/bytes_json.cc
    replica/base/deadline_clocks.cc
    replica/base/slow_clocks.cc
    replica/base/text_format.cc
    replica/checkpoint/pages/backup_context.cc
    replica/checkpoint/pages/backup_page.cc
    replica/checkpoint/checkpoint.cc
    replica/checkpoint/checkpoint_cells.cc
    replica/checkpoint/checkpoint_row.cc
    replica/checkpoint/checkpoint_sweep.cc
    replica/checkpoint/derived_rows.cc
    replica/checkpoint/pages/export_page.cc
    replica/checkpoint/transfer/file_copy.cc
    replica/checkpoint/transfer/file_piece.cc
    replica/checkpoint/pages/key_page.cc
    replica/checkpoint/pages/object_lines.cc
    replica/checkpoint/pages/object_records.cc
    replica/checkpoint/pages/object_rows.cc
    replica/checkpoint/object_writer.cc
    replica/checkpoint/pages/preload_page.cc
    replica/checkpoint/transfer/row_copy.cc
    replica/checkpoint/row_sorter.cc
    replica/checkpoint/pages/scan_page.cc
    replica/checkpoint/pages/snapshot_job.cc
    replica/checkpoint/pages/state_check.cc
    replica/checkpoint/transfer/state_comparison.cc
    replica/checkpoint/transfer/state_copy.cc
    replica/checkpoint/transfer/state_job.cc
    replica/checkpoint/stored_base.cc
    replica/checkpoint/tombstone_gc.cc
    replica/checkpoint/transfer/transfer_indexer.cc
    replica/conflicts/conflict.cc
    replica/conflicts/conflict_finder.cc
    replica/conflicts/conflict_journal.cc
    replica/conflicts/conflict_report.cc
    replica/memtable/indexes/backfills.cc
    replica/memtable/stored/bloom_filter.cc
    replica/memtable/cells/cell_editor.cc
    replica/memtable/cells/cell_op.cc
    replica/memtable/cells/cell_view.cc
    replica/memtable/cell_walk.cc
    replica/memtable/cells/cells.cc
    replica/memtable/checkpoints.cc
    replica/memtable/cells/counts.cc
    replica/memtable/deadlines.cc
    replica/memtable/element_counts.cc
    replica/memtable/eviction.cc
    replica/memtable/expiry_queue.cc
    replica/memtable/indexes/field_deadlines.cc
    replica/memtable/generation.cc
    replica/memtable/generations.cc
    replica/memtable/indexes/indexes.cc
    replica/memtable/key_counts.cc
    replica/memtable/key_lists.cc
    replica/memtable/kills.cc
    replica/memtable/cells/list_ends.cc
    replica/memtable/stored/loader.cc
    replica/memtable/memtable.cc
    replica/memtable/object_table.cc
    replica/memtable/object_walk.cc
    replica/memtable/cells/page.cc
    replica/memtable/indexes/pending_indexes.cc
    replica/memtable/indexes/position_index.cc
    replica/memtable/indexes/position_indexes.cc
    replica/memtable/stored/probation.cc
    replica/memtable/stored/row_lookups.cc
    replica/memtable/stored/row_merge.cc
    replica/memtable/indexes/score_index.cc
    replica/memtable/indexes/score_indexes.cc
    replica/memtable/stored/stored_filter.cc
    replica/memtable/stored/stored_object.cc
    replica/memtable/visibility.cc
    replica/memtable/writer.cc
    replica/objects/types/bitmap.cc
    replica/objects/commands.cc
    replica/objects/types/consumer_group.cc
    replica/objects/types/counted_register.cc
    replica/objects/empty_ranges.cc
    replica/objects/flush.cc
    replica/objects/types/hyperloglog.cc
    replica/objects/types/json.cc
    replica/objects/types/json_copy.cc
    replica/objects/key_guard.cc
    replica/objects/key_uses.cc
    replica/objects/keyspace.cc
    replica/objects/types/list.cc
    replica/objects/list_changes.cc
    replica/objects/lost_values.cc
    replica/objects/object.cc
    replica/objects/object_fields.cc
    replica/objects/overlay.cc
    replica/objects/pending_ops.cc
    replica/objects/record_comparison.cc
    replica/objects/types/remove_wins.cc
    replica/objects/restore.cc
    replica/objects/types/score_order.cc
    replica/objects/types/set_elements.cc
    replica/objects/types/stream.cc
    replica/objects/transaction.cc
    replica/objects/transaction_batch.cc
    replica/objects/transaction_hidden.cc
    replica/objects/transaction_memory.cc
    replica/objects/transaction_order.cc
    replica/objects/transaction_walks.cc
    replica/replication/catch_up.cc
    replica/replication/channels.cc
    replica/replication/clock_sync.cc
    replica/replication/connections.cc
    replica/replication/dialer.cc
    replica/replication/handshake.cc
    replica/replication/heartbeats.cc
    replica/replication/members/join_state.cc
    replica/replication/members/member_features.cc
    replica/replication/members/member_progress.cc
    replica/replication/members/member_removal.cc
    replica/replication/members/members.cc
    replica/replication/members/membership.cc
    replica/replication/members/peer_admission.cc
    replica/replication/puller.cc
    replica/replication/pusher.cc
    replica/replication/replicator.cc
    replica/replication/seals/salvage.cc
    replica/replication/seals/seal_promises.cc
    replica/replication/seals/sealed_origins.cc
    replica/replication/seals/sealer.cc
    replica/replication/usage_exchange.cc
    replica/state_machine/checkpoint_progress.cc
    replica/state_machine/conflict_detector.cc
    replica/state_machine/eviction/data_size.cc
    replica/state_machine/eviction/data_survey.cc
    replica/state_machine/disk_format.cc
    replica/state_machine/entry_admission.cc
    replica/state_machine/eviction/eviction_tracker.cc
    replica/state_machine/expiry.cc
    replica/state_machine/observers/feed_waits.cc
    replica/state_machine/group.cc
    replica/state_machine/group_apply.cc
    replica/state_machine/group_checkpoints.cc
    replica/state_machine/group_recovery.cc
    replica/state_machine/group_shards.cc
    replica/state_machine/group_turns.cc
    replica/state_machine/hold_buffer.cc
    replica/state_machine/json_conflicts.cc
    replica/state_machine/key_locks.cc
    replica/state_machine/observers/key_observers.cc
    replica/state_machine/log_index.cc
    replica/state_machine/log_tail.cc
    replica/state_machine/orphan_sweep.cc
    replica/state_machine/record.cc
    replica/state_machine/removal_collector.cc
    replica/state_machine/retry_answers.cc
    replica/state_machine/shard_settings.cc
    replica/state_machine/shard_state.cc
    replica/state_machine/strong_state.cc
    replica/state_machine/observers/tracked_keys.cc
    replica/state_machine/eviction/volatile_keys.cc
    replica/state_machine/observers/watched_keys.cc
    replica/checkpoint_scheduler.cc
    replica/command_runner.cc
    replica/key_evictor.cc
    replica/snapshots/digest_rounds.cc
    replica/admin/explain.cc
    replica/admin/explain_cells.cc
    replica/admin/explain_json.cc
    replica/snapshots/file_backups.cc
    replica/snapshots/filter_walk.cc
    replica/snapshots/last_backup.cc
    replica/snapshots/last_verify.cc
    replica/feed.cc
    replica/feed_cursor.cc
    replica/log_pages.cc
    replica/log_truncation.cc
    replica/pending_effects.cc
    replica/snapshots/preload.cc
    replica/fitness_monitor.cc
    replica/master_choice.cc
    replica/readiness.cc
    replica/recovery.cc
    replica/replica.cc
    replica/replica_node_commands.cc
    replica/replica_requests.cc
    replica/replica_status.cc
    replica/replica_view.cc
    replica/admin/salvage_session.cc
    replica/seal_check.cc
    replica/snapshots/repair_announcement.cc
    replica/snapshots/self_check.cc
    replica/snapshots/snapshot_pages.cc
    replica/snapshots/snapshot_queue.cc
    replica/state_damage.cc
    replica/snapshots/snapshot_sender.cc
    replica/snapshots/state_transfer.cc
    replica/strong/administration.cc
    replica/strong/batches.cc
    replica/strong/call_queue.cc
    replica/strong/consensus.cc
    replica/strong/forwarder.cc
    replica/strong/leader_placement.cc
    replica/strong/links.cc
    replica/strong/rollback_check.cc
    replica/strong/strong_clock.cc
    replica/strong/strong_keys.cc
    replica/strong/strong_view.cc
    replica/strong/succession.cc
    replica/strong/voter_log.cc
    replica/traced_writes.cc
    replica/waiting_requests.cc
    replica/write_barrier.cc
    replica/shards/guest_links.cc
    replica/shards/guest_messages.cc
    replica/shards/shard_commands.cc
    replica/shards/shards.cc
    replica/shards/slot_map.cc
    replica/shards/handover.cc
    replica/shards/split.cc
    replica/shards/sweep.cc
  DEPS starling_crdt starling_json starling_storage starling_strong starling_wire starling_text lib::boost_unordered lib::zstd)
# In a unity build g++ uses up its budget for inlining, and then calls even the constructor of a string_view.
target_compile_options(starling_replica PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=120>)

# The parts of Redis's protocol that scripts use, too.
starling_library(starling_replies
  SOURCES
    resp/protocol/inline_arguments.cc
    resp/protocol/reply_writer.cc
  DEPS starling_crdt)

include(StarlingLua)

# cjson, cmsgpack, struct and bit, for Lua scripts.
starling_library(starling_scripts_libraries
  SOURCES
    scripts/libraries/bit.cc
    scripts/libraries/cjson.cc
    scripts/libraries/cmsgpack.cc
    scripts/libraries/json_decode.cc
    scripts/libraries/json_encode.cc
    scripts/libraries/struct.cc
  DEPS starling_lua)

# Lua scripts in Redis's sandbox.
starling_library(starling_scripts
  SOURCES
    scripts/interpreter.cc
    scripts/patterns.cc
    scripts/redis_library.cc
    scripts/registration.cc
    scripts/sandbox.cc
    scripts/sha1.cc
    scripts/shebang.cc
    scripts/values.cc
  DEPS starling_replies starling_scripts_libraries starling_lua lib::openssl)

# Redis's protocol: bytes to requests, requests to commands on the core, replies to bytes.
starling_library(starling_resp
  SOURCES
    resp/access/command_catalog.cc
    resp/access/denial_log.cc
    resp/access/logins.cc
    resp/access/native_permissions.cc
    resp/access/password_keys.cc
    resp/access/selector.cc
    resp/access/user.cc
    resp/access/user_changes.cc
    resp/access/user_store.cc
    resp/access/users.cc
    resp/commands/bitmaps.cc
    resp/commands/client.cc
    resp/commands/cluster.cc
    resp/commands/command_info.cc
    resp/commands/config.cc
    resp/commands/connection.cc
    resp/commands/consumer_groups.cc
    resp/commands/crdt.cc
    resp/commands/feed.cc
    resp/commands/change_list.cc
    resp/commands/dump.cc
    resp/commands/geo.cc
    resp/commands/group_claims.cc
    resp/commands/group_reading.cc
    resp/commands/hash_deadlines.cc
    resp/commands/hashes.cc
    resp/commands/hyperloglogs.cc
    resp/commands/info.cc
    resp/commands/json_reads.cc
    resp/commands/json_writes.cc
    resp/commands/key_copies.cc
    resp/commands/key_inspection.cc
    resp/commands/keys.cc
    resp/commands/latency.cc
    resp/commands/lcs.cc
    resp/commands/lists.cc
    resp/commands/pubsub.cc
    resp/commands/refused.cc
    resp/commands/remove_wins.cc
    resp/commands/scripting.cc
    resp/commands/sentinel.cc
    resp/commands/server.cc
    resp/commands/sets.cc
    resp/commands/sort.cc
    resp/commands/sorted_set_algebra.cc
    resp/commands/sorted_set_ranges.cc
    resp/commands/sorted_sets.cc
    resp/commands/stream_info.cc
    resp/commands/streams.cc
    resp/commands/strings.cc
    resp/commands/tracking.cc
    resp/commands/transactions.cc
    resp/commands/users.cc
    resp/events/key_events.cc
    resp/events/monitors.cc
    resp/events/client_tracking.cc
    resp/events/pubsub.cc
    resp/events/push_budget.cc
    resp/protocol/json_reply.cc
    resp/protocol/lookahead.cc
    resp/protocol/request_parser.cc
    resp/protocol/text.cc
    resp/scripting/functions.cc
    resp/scripting/script_host.cc
    resp/scripting/script_output.cc
    resp/scripting/scripts.cc
    resp/session/auth_state.cc
    resp/session/dispatch.cc
    resp/session/executor.cc
    resp/session/long_request.cc
    resp/session/multi_state.cc
    resp/session/native_commands.cc
    resp/session/permissions.cc
    resp/session/queue_turn.cc
    resp/session/redirection.cc
    resp/session/request_state.cc
    resp/session/rows_ahead.cc
    resp/session/session.cc
    resp/session/session_token.cc
    resp/session/take_or_wait.cc
    resp/session/waiters.cc
    resp/strong/forwarding.cc
    resp/strong/proxies.cc
    resp/strong/proxy.cc
    resp/table/command_keys.cc
    resp/table/command_table.cc
    resp/table/refusals.cc
    resp/table/request_problems.cc
    resp/table/sort_options.cc
    resp/values/dump.cc
    resp/values/element_scan.cc
    resp/values/elements.cc
    resp/values/expire_time.cc
    resp/values/geo_grid.cc
    resp/values/internal_texts.cc
    resp/values/json_arguments.cc
    resp/values/named_group.cc
    resp/values/pop_options.cc
    resp/values/random_elements.cc
    resp/values/redis_dump.cc
    resp/values/scored.cc
    resp/values/set_algebra.cc
    resp/values/stream_ids.cc
    resp/values/stream_reading.cc
    resp/values/stream_replies.cc
    resp/call.cc
    resp/cluster_nodes.cc
    resp/cluster_watch.cc
    resp/key_sampler.cc
    resp/latency_histogram.cc
    resp/latency_monitor.cc
    resp/load_shedder.cc
    resp/redis_parameters.cc
    resp/sentinel.cc
    resp/server.cc
    resp/service_reports.cc
    resp/settings.cc
    resp/slow_log.cc
    resp/statistics.cc
    resp/users_file.cc
  DEPS starling_crdt starling_text starling_replica starling_replies starling_scripts starling_rdb starling_trace_context lib::json)
# sim_mutants replaces these objects of the library (tests/sim/CMakeLists.txt).
set_source_files_properties(resp/commands/change_list.cc resp/session/multi_state.cc resp/session/take_or_wait.cc resp/session/waiters.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# Upstash's REST protocol: HTTP requests to Redis commands, and replies to JSON or events.
starling_library(starling_rest
  SOURCES
    rest/events.cc
    rest/http_parser.cc
    rest/operation.cc
    rest/reply_json.cc
    rest/response.cc
    rest/results.cc
  DEPS starling_resp starling_text lib::boost lib::json)
set_source_files_properties(rest/http_parser.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # Boost.Beast is slow to compile

# The threads of long commands.
starling_library(starling_turns
  SOURCES
    runtime/command_thread.cc
  DEPS starling_crdt)

# The flags and the configuration file of kvd.
starling_library(starling_config
  SOURCES
    config/config.cc
    config/config_file.cc
    config/config_rewrite.cc
    config/flags.cc
    config/text_file.cc
    config/url.cc
    config/address.cc
  DEPS starling_file starling_text starling_wire starling_tls lib::cli11 lib::toml)

# The web page becomes a part of the program.
set(web_files api.js charts.js cluster.js conflicts.js digests.js dom.js faults.js figures.js format.js index.html
  keys.js main.js map.js members.js permissions.js shards.js slowlog.js state.js style.css value.js)
list(TRANSFORM web_files PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/http/web/)
list(APPEND web_files ${STARLING_CHART_JS})
add_custom_command(OUTPUT web_files.cc DEPENDS ${web_files} ${PROJECT_SOURCE_DIR}/cmake/StarlingWebFiles.cmake VERBATIM
  COMMAND ${CMAKE_COMMAND} -D OUTPUT=web_files.cc -D "FILES=${web_files}" -P ${PROJECT_SOURCE_DIR}/cmake/StarlingWebFiles.cmake)
starling_library(starling_web SOURCES ${CMAKE_CURRENT_BINARY_DIR}/web_files.cc)

# A library of its own, for its fuzzer.
starling_library(starling_link_compression SOURCES net/link_compression.cc DEPS lib::zstd)

# The shell: sockets, disks, clocks and threads.
starling_library(starling_node
  SOURCES
    http/admin_query.cc
    http/admin_server.cc
    http/cluster_json.cc
    http/daemons.cc
    http/deadlines.cc
    http/http_tls.cc
    http/page_access.cc
    http/page_server.cc
    http/pages.cc
    http/request.cc
    http/routes.cc
    http/tls_detector.cc
    net/acceptor.cc
    net/asio_loop.cc
    net/client_listener.cc
    net/client_session.cc
    net/redis_tunnel.cc
    net/dialer.cc
    net/io_thread.cc
    net/listen_socket.cc
    net/peer_listener.cc
    net/read_batch.cc
    net/read_coalescing.cc
    net/resp_listener.cc
    net/rest_connection.cc
    net/rest_listener.cc
    net/rest_login.cc
    net/send_queue.cc
    net/socket_set.cc
    net/tcp_connection.cc
    net/tls_connection.cc
    net/tls_loop.cc
    node/admin_client.cc
    node/config_reloader.cc
    node/idle_cleanup.cc
    node/listeners.cc
    node/live_config.cc
    node/load_sampler.cc
    node/meters.cc
    node/node.cc
    node/page_data.cc
    node/page_value.cc
    node/redis_backend.cc
    node/resources.cc
    node/service_file.cc
    node/eviction_periods.cc
    node/setup.cc
    node/shutdown.cc
    node/startup.cc
    node/state_rewrite.cc
    runtime/allocator.cc
    runtime/driver.cc
    runtime/fetcher.cc
    runtime/freed_memory.cc
    runtime/host.cc
    runtime/service_manager.cc
    runtime/worker.cc
    security/access_tools.cc
    security/first_users.cc
    security/tls_files.cc
    security/user_files.cc
    telemetry/fault_log.cc
    telemetry/history.cc
    telemetry/lag_meter.cc
    telemetry/log.cc
    telemetry/metrics.cc
    telemetry/node_status.cc
    traces/exporter.cc
    traces/http_post.cc
    traces/node_traces.cc
    traces/otlp.cc
    traces/tracer.cc
  DEPS starling_config starling_link_compression starling_replica starling_resp starling_rest starling_turns starling_rocksdb starling_tls starling_web starling_wire lib::asio lib::curl lib::fmt lib::spdlog lib::microhttpd)
target_include_directories(starling_node SYSTEM PRIVATE ${STARLING_mimalloc_INCLUDE})  # only kvd links the library
if(STARLING_SANITIZE STREQUAL "thread")  # as in client/CMakeLists.txt
  target_compile_options(starling_node PUBLIC $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
endif()

starling_executable(kvd
  SOURCES
    offline/backup_conversion.cc
    offline/conversion_pipe.cc
    offline/config_check.cc
    offline/log_replay.cc
    main.cc
  DEPS starling_node)
if(NOT STARLING_SANITIZE)
  target_link_libraries(kvd PRIVATE lib::mimalloc)
  # Packed, relocations take 10 KB instead of 480, all of which the loader reads.
  target_link_options(kvd PRIVATE -static-libstdc++ -static-libgcc -Wl,-z,pack-relative-relocs)
endif()
