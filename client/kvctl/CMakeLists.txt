# kvctl. A folder includes only folders below it (tools/check_borders.py).
#
#   commands/  the command table, the parser, the help, and the small commands; health/ has doctor, top and verify
#   backup/    backup, restore and log
#   feed/      follows the change feed: watch; mirror/ copies for an edge, and mqtt/ is the bridge
#   migrate/   moves data between Starling and other systems
#     export/  to a file or to a Redis
#     import/  from files and servers; text/ reads NDJSON, JSON and CSV
#     follow/  applies the replication stream of a Redis, or an append-only file
#     load/    shared by all imports: options, the journal, and writing keys to a node
#   base/      shared by all commands: the session, input and output
#   redis/     reads a Redis server or cluster; replication/ reads dumps and command streams
#   os/        files, processes and signals
starling_library(starling_cli_os
  SOURCES
    os/byte_source.cc
    os/child_process.cc
    os/partial_file.cc
    os/removal_on_signal.cc
  DEPS starling_file lib::fmt lib::zlib lib::zstd)

starling_library(starling_migration
  SOURCES
    redis/live_source.cc
    redis/redis_cluster.cc
    redis/redis_connection.cc
    redis/redis_list_source.cc
    redis/redis_source.cc
    redis/redis_stream_source.cc
    redis/redis_url.cc
    redis/replication/change.cc
    redis/replication/command_parser.cc
    redis/replication/early_expiries.cc
    redis/replication/key_holders.cc
    redis/replication/keydb_envelopes.cc
    redis/replication/plain_changes.cc
    redis/replication/rdb_reader.cc
    redis/replication/replica.cc
    redis/replication/slot_imports.cc
    redis/replication/spool.cc
    redis/replication/stream_trim.cc
  DEPS starling_text starling_wire starling_rdb starling_tls)

# The file format of backups, which a fuzzer links.
starling_library(starling_backup_files
  SOURCES
    backup/backup_file.cc
    backup/directory.cc
    backup/format.cc
    backup/new_backup.cc
    backup/pruning.cc
    backup/reading.cc
  DEPS starling_cli_os starling_crdt lib::fmt lib::xxhash lib::zstd)

# The rule of the mirror that the simulator checks.
starling_library(starling_echoes SOURCES feed/mirror/echoes.cc DEPS starling_crdt)
target_include_directories(starling_echoes PUBLIC ${PROJECT_SOURCE_DIR}/client/include)

# kvctl without main, for the tests.
starling_library(starling_cli
  SOURCES
    backup/backup_command.cc
    backup/backup_run.cc
    backup/cluster_data.cc
    backup/concurrent_values.cc
    backup/conversion.cc
    backup/file_copy.cc
    backup/log_command.cc
    backup/log_spool.cc
    backup/manifest.cc
    backup/node_log.cc
    backup/node_queries.cc
    backup/point_in_time.cc
    backup/record_loader.cc
    backup/restore_command.cc
    backup/restore_report.cc
    backup/restore_source.cc
    backup/snapshot_copy.cc
    backup/verification.cc
    base/document_parts.cc
    base/input.cc
    base/json.cc
    base/key_press.cc
    base/line_editor.cc
    base/load_check.cc
    base/node_redis.cc
    base/output.cc
    base/password.cc
    base/self_check.cc
    base/session.cc
    base/shards.cc
    base/status_view.cc
    base/terminal.cc
    base/trace.cc
    commands/backup_commands.cc
    commands/bulk_commands.cc
    commands/cert_command.cc
    commands/certificate_files.cc
    commands/cluster_commands.cc
    commands/command_table.cc
    commands/completion.cc
    commands/data_commands.cc
    commands/demo.cc
    commands/escrow_command.cc
    commands/health/doctor.cc
    commands/explain_commands.cc
    commands/feed_commands.cc
    commands/help.cc
    commands/learning_commands.cc
    commands/health/load_meter.cc
    commands/local_cluster.cc
    commands/lost_commands.cc
    commands/health/member_check.cc
    commands/health/member_comparison.cc
    commands/health/outvoted_repair.cc
    commands/node_commands.cc
    commands/parse.cc
    commands/profile_command.cc
    commands/profiles.cc
    commands/redis_command.cc
    commands/repair.cc
    commands/requests.cc
    commands/run_command.cc
    commands/salvage_command.cc
    commands/health/service_findings.cc
    commands/shard_command.cc
    commands/shell.cc
    commands/health/strong_advice.cc
    commands/strong_command.cc
    commands/health/top.cc
    commands/user_command.cc
    commands/value_commands.cc
    commands/health/verify.cc
    commands/health/vote.cc
    commands/health/wait.cc
    migrate/export/export_command.cc
    migrate/export/export_file.cc
    migrate/export/export_pages.cc
    migrate/export/export_redis.cc
    migrate/export/exported_ids.cc
    migrate/export/redis_target.cc
    feed/mirror/adoption.cc
    feed/mqtt/broker.cc
    feed/mirror/change_copier.cc
    feed/mirror/copy_sides.cc
    feed/mirror/key_copier.cc
    feed/mirror/key_parts.cc
    feed/mirror/mirror_command.cc
    feed/mirror/mirror_link.cc
    feed/mirror/mirror_side.cc
    feed/mirror/mirror_start.cc
    feed/mirror/mirror_state.cc
    feed/mqtt/mqtt_cluster.cc
    feed/mqtt/mqtt_command.cc
    feed/mqtt/mqtt_loops.cc
    feed/mqtt/mqtt_publisher.cc
    feed/mqtt/mqtt_session.cc
    feed/mqtt/mqtt_status.cc
    feed/mqtt/mqtt_store.cc
    feed/mqtt/mqtt_subscriber.cc
    feed/mirror/named_parts.cc
    feed/mirror/postponed_keys.cc
    feed/mirror/prefix_mirror.cc
    feed/read_position.cc
    feed/service.cc
    feed/service_report.cc
    feed/mirror/upload_guard.cc
    feed/watch_command.cc
    migrate/follow/batch_sender.cc
    migrate/follow/change_applier.cc
    migrate/follow/change_effects.cc
    migrate/follow/change_translator.cc
    migrate/follow/command_writer.cc
    migrate/follow/follow.cc
    migrate/follow/follow_notes.cc
    migrate/follow/follow_report.cc
    migrate/follow/followed_server.cc
    migrate/follow/key_refetcher.cc
    migrate/follow/key_sample.cc
    migrate/follow/key_sweeper.cc
    migrate/follow/message_relay.cc
    migrate/follow/postponed_ttls.cc
    migrate/follow/resume_point.cc
    migrate/follow/resume_store.cc
    migrate/follow/run_fence.cc
    migrate/follow/ttl_tracker.cc
    migrate/import/aof_import.cc
    migrate/import/aof_manifest.cc
    migrate/import/dump_import.cc
    migrate/import/import_command.cc
    migrate/import/server_import.cc
    migrate/import/source_settings.cc
    migrate/import/text/json_records.cc
    migrate/import/text/line_import.cc
    migrate/import/text/ndjson.cc
    migrate/import/text/record_shape.cc
    migrate/import/text/table_records.cc
    migrate/load/cluster_loader.cc
    migrate/load/function_libraries.cc
    migrate/load/import_journal.cc
    migrate/load/import_messages.cc
    migrate/load/import_options.cc
    migrate/load/key_loader.cc
    migrate/load/selection.cc
  DEPS starling_backup_files starling_client starling_echoes starling_json starling_migration starling_tls starling_trace_context
    lib::cli11 lib::edit lib::json lib::fmt lib::mosquitto lib::toml)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS commands/escrow.lua)
file(READ commands/escrow.lua escrow_lua)
file(CONFIGURE OUTPUT escrow_library.cc @ONLY
  CONTENT "namespace starling::cli { extern const char* const escrow_library = R\"lua(@escrow_lua@)lua\"; }\n")
target_sources(starling_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/escrow_library.cc)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/escrow_library.cc PROPERTIES SKIP_LINTING ON SKIP_UNITY_BUILD_INCLUSION ON)
target_compile_definitions(starling_cli PRIVATE STARLING_VERSION="${PROJECT_VERSION}")
target_compile_options(starling_cli PRIVATE $<$<CONFIG:Release>:-O1>)  # most of it runs once, and it is a fifth of the first build

starling_executable(kvctl SOURCES main.cc DEPS starling_cli)
if(NOT STARLING_SANITIZE)
  target_link_libraries(kvctl PRIVATE lib::mimalloc)  # an import takes a quarter less processor time
  target_link_options(kvctl PRIVATE -static-libstdc++ -static-libgcc)
endif()
