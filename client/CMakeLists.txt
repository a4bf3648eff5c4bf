# The client library, which find_package(starling) offers as starling::client. Its public headers are in
# include/starling and need no other header of this repository; async_client.h needs Asio.
starling_library(starling_client
  SOURCES
    async_client.cc
    client.cc
    command.cc
    convert.cc
    endpoints.cc
    engine.cc
    engine_connection.cc
    redis_reply.cc
    router.cc
  DEPS starling_wire starling_tls starling_crdt lib::asio)
target_include_directories(starling_client PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
# g++ 12 does not see that Asio frees its coroutine frames with the function that fits their allocation. In joined sources it also
# says that these frames hold types of an anonymous namespace.
target_compile_options(starling_client PRIVATE "$<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete;-Wno-subobject-linkage>")
# g++ warns that ThreadSanitizer does not know the fences of Asio's schedulers; it sees the locks beside them.
if(STARLING_SANITIZE STREQUAL "thread")
  target_compile_options(starling_client PUBLIC $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
endif()

if(PROJECT_IS_TOP_LEVEL)
  include(StarlingInstall)  # find_package(starling) with starling::client
endif()
if(STARLING_CLIENT_ONLY)
  return()
endif()

# Reads the data of a Redis, from dump files or from the running server.
starling_library(starling_migration
  SOURCES
    migration/byte_source.cc
    migration/change.cc
    migration/command_parser.cc
    migration/early_expiries.cc
    migration/key_holders.cc
    migration/keydb_envelopes.cc
    migration/live_source.cc
    migration/plain_changes.cc
    migration/rdb_reader.cc
    migration/redis_cluster.cc
    migration/redis_connection.cc
    migration/redis_list_source.cc
    migration/redis_source.cc
    migration/redis_stream_source.cc
    migration/redis_url.cc
    migration/replica.cc
    migration/slot_imports.cc
    migration/spool.cc
    migration/stream_trim.cc
  DEPS starling_text starling_rdb starling_tls lib::zlib lib::zstd)

# kvctl without main, so that its table, parser and readers can be tested.
starling_library(starling_cli
  SOURCES
    cli/bulk_commands.cc
    cli/cert_command.cc
    cli/certificate_files.cc
    cli/cluster_commands.cc
    cli/command_table.cc
    cli/completion.cc
    cli/data_commands.cc
    cli/demo.cc
    cli/doctor.cc
    cli/explain_commands.cc
    cli/help.cc
    cli/input.cc
    cli/json.cc
    cli/learning_commands.cc
    cli/line_editor.cc
    cli/lost_commands.cc
    cli/member_check.cc
    cli/member_comparison.cc
    cli/node_commands.cc
    cli/output.cc
    cli/parse.cc
    cli/password.cc
    cli/redis_command.cc
    cli/redis_door.cc
    cli/requests.cc
    cli/session.cc
    cli/shell.cc
    cli/status_view.cc
    cli/terminal.cc
    cli/top.cc
    cli/trace.cc
    cli/value_commands.cc
    cli/verify.cc
  DEPS starling_client starling_migration starling_tls starling_trace_context lib::cli11 lib::edit lib::json lib::fmt)
target_compile_definitions(starling_cli PRIVATE STARLING_VERSION="${PROJECT_VERSION}")
target_compile_options(starling_cli PRIVATE $<$<CONFIG:Release>:-O1>)  # most of it runs once, and it is a fifth of the first build

add_subdirectory(backup)
add_subdirectory(transfer)

starling_executable(kvctl SOURCES cli/main.cc DEPS starling_cli)
if(NOT STARLING_SANITIZE)
  target_link_libraries(kvctl PRIVATE lib::mimalloc)  # an import takes a quarter less processor time
  target_link_options(kvctl PRIVATE -static-libstdc++ -static-libgcc)
endif()

if(STARLING_TESTS)
  add_subdirectory(examples)
endif()
