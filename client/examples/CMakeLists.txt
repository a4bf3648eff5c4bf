# Each example has at most 40 lines. tests/client runs them with a real node, tests/consumer with an installed library.
foreach(example counter cart leaderboard async local_copy)
  starling_executable(example_${example} SOURCES ${example}.cc DEPS starling_client)
endforeach()

# tests/e2e/library_scenarios.py builds this larger one as a project of its own. The target gives it our warnings and lint.
starling_executable(example_job_service SOURCES job_service/job_service.cc DEPS starling_client)
