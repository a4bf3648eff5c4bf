# An external project that uses the installed client library. It is not part of the main build: run.sh builds it.
cmake_minimum_required(VERSION 4.4)
project(consumer LANGUAGES CXX)

find_package(starling CONFIG REQUIRED)

add_executable(consumer main.cc)
target_link_libraries(consumer PRIVATE starling::client)
foreach(example counter cart leaderboard async local_copy)
  add_executable(${example} ${EXAMPLES}/${example}.cc)
  target_link_libraries(${example} PRIVATE starling::client)
endforeach()
