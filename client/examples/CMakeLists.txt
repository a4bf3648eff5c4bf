# Each example has at most 40 lines. tests/client runs them with a real node, tests/consumer with an installed library.
foreach(example counter cart leaderboard async local_copy)
  starling_executable(example_${example} SOURCES ${example}.cc DEPS starling_client)
endforeach()
