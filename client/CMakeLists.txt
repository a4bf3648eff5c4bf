# The client library, which find_package(starling) offers as starling::client. Its public headers are in
# include/starling and need no other header of this repository; async_client.h needs Asio.
starling_library(starling_client
  SOURCES
    src/async_client.cc
    src/async_watch.cc
    src/client.cc
    src/command.cc
    src/convert.cc
    src/dispatcher.cc
    src/endpoints.cc
    src/engine.cc
    src/engine_connection.cc
    src/escrow_sale.cc
    src/feed_reader.cc
    src/lease.cc
    src/lock.cc
    src/pipelines.cc
    src/redis_reply.cc
    src/router.cc
    src/routing.cc
    src/session_calls.cc
    src/session_tokens.cc
    src/stream.cc
    src/subscriber.cc
    src/wakeup.cc
    src/watch.cc
  DEPS starling_wire starling_tls starling_crdt lib::asio)
target_include_directories(starling_client PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
# g++ does not see that Asio frees its coroutine frames with the function that fits their allocation. In joined sources it also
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

add_subdirectory(kvctl)
if(STARLING_TESTS)
  add_subdirectory(examples)
endif()
