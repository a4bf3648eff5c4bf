# libFuzzer programs, one per decoder; `./dev fuzz` builds and runs them. Useful inputs are kept
# in corpus/TARGET/.
add_custom_target(fuzz_programs)
starling_fuzz(fuzz_frame SOURCES fuzz_frame.cc DEPS starling_wire)
starling_fuzz(fuzz_link_compression SOURCES fuzz_link_compression.cc DEPS starling_link_compression)
starling_fuzz(fuzz_peer_codec SOURCES fuzz_peer_codec.cc DEPS starling_wire)
starling_fuzz(fuzz_client_codec SOURCES fuzz_client_codec.cc DEPS starling_wire)
starling_fuzz(fuzz_resp_reply SOURCES fuzz_resp_reply.cc DEPS starling_wire)
starling_fuzz(fuzz_resp_request SOURCES fuzz_resp_request.cc ${PROJECT_SOURCE_DIR}/server/resp/protocol/request_parser.cc
  DEPS starling_replies)
starling_fuzz(fuzz_json SOURCES fuzz_json.cc DEPS starling_json)
starling_fuzz(fuzz_rdb SOURCES fuzz_rdb.cc DEPS starling_migration)
starling_fuzz(fuzz_backup SOURCES fuzz_backup.cc DEPS starling_backup_files)
starling_fuzz(fuzz_entry SOURCES fuzz_entry.cc DEPS starling_crdt)
starling_fuzz(fuzz_cell SOURCES fuzz_cell.cc DEPS starling_crdt)
starling_fuzz(fuzz_log SOURCES fuzz_log.cc DEPS starling_disk)

option(STARLING_FUZZ_REPLICA "Also the fuzzers that link the replica, which takes most of the time of the build" ON)
if(STARLING_FUZZ_REPLICA)
  starling_fuzz(fuzz_resp_session SOURCES fuzz_resp_session.cc resp_commands.cc resp_play.cc resp_value.cc
    DEPS starling_resp starling_turns starling_memory_store)
  starling_fuzz(fuzz_dump SOURCES fuzz_dump.cc DEPS starling_resp)
  starling_fuzz(fuzz_rest SOURCES fuzz_rest.cc DEPS starling_rest)
  starling_fuzz(fuzz_conflict SOURCES fuzz_conflict.cc DEPS starling_replica)
  starling_fuzz(fuzz_users SOURCES fuzz_users.cc DEPS starling_resp)
endif()
