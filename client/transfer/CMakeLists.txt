# The commands import and export of kvctl. client/migration/ reads the data of a Redis for them.
#   text/    NDJSON, JSON and tables
#   follow/  the stream of changes of a Redis, which an append-only file has, too
target_sources(starling_cli PRIVATE
  aof_import.cc
  aof_manifest.cc
  dump_import.cc
  export_file.cc
  export_pages.cc
  export_redis.cc
  function_libraries.cc
  import_journal.cc
  import_messages.cc
  import_options.cc
  key_loader.cc
  redis_target.cc
  selection.cc
  server_import.cc
  source_settings.cc
  transfer.cc
  follow/change_applier.cc
  follow/change_applier_batches.cc
  follow/change_applier_deletes.cc
  follow/change_applier_expiries.cc
  follow/change_effects.cc
  follow/change_mark.cc
  follow/follow.cc
  follow/follow_notes.cc
  follow/followed_server.cc
  follow/key_sample.cc
  follow/message_relay.cc
  follow/postponed_deadlines.cc
  follow/run_fence.cc
  text/json_records.cc
  text/line_import.cc
  text/ndjson.cc
  text/record_shape.cc
  text/table_records.cc)
