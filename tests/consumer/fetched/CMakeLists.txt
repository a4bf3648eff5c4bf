# An external project that builds the client library from a git repository. fetch.sh builds it.
cmake_minimum_required(VERSION 4.4)
project(fetched LANGUAGES CXX)

include(FetchContent)
FetchContent_Declare(starling GIT_REPOSITORY ${REPOSITORY} GIT_TAG ${COMMIT})
FetchContent_MakeAvailable(starling)

add_executable(consumer ../main.cc)
target_link_libraries(consumer PRIVATE starling::client)
