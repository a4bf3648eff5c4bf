#include "server/runtime/worker.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>
#include <thread>

#include <doctest/doctest.h>

namespace starling {
namespace {

TEST_CASE("a task for each thread of a worker runs once on each") {
  std::mutex mutex;
  std::condition_variable changed;
  std::multiset<std::thread::id> runs;
  Worker worker("test", Worker::Rank::equal, 4);
  worker.run_on_each_thread([&] {
    const std::lock_guard lock(mutex);
    runs.insert(std::this_thread::get_id());
    changed.notify_one();
  });
  {
    std::unique_lock lock(mutex);
    changed.wait_for(lock, std::chrono::seconds(30), [&] { return runs.size() >= 4; });
  }
  worker.stop();
  CHECK(runs.size() == 4);
  CHECK(std::set(runs.begin(), runs.end()).size() == 4);
}

}  // namespace
}  // namespace starling
