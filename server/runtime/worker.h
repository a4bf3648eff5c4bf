// Background threads with a queue.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "server/runtime/loop.h"

namespace starling {

// Starts a thread that blocks all signals; the core's thread handles them. `name` appears in
// `top -H` and has at most 15 letters. Throws if the system refuses the thread, which a caller
// must catch once the node has started.
[[nodiscard]] std::thread start_thread(const char* name, Task body);

// Asks Linux for short time slices for the calling thread. When it wakes up on a busy core, it then
// runs before other threads have used up their slices. Its share of the core stays the same.
// Kernels before 6.12 ignore the request.
void ask_for_short_slices();

// The queue itself is unbounded. Each user of a worker bounds the number of its open tasks.
class Worker final : public Executor {
 public:
  // `low_priority` gives the thread a lower priority, for long tasks on machines with few cores. On
  // one core, a thread of equal priority would stop the main thread, and so every client, for some
  // milliseconds at a time.
  enum class Rank : std::uint8_t { equal, low_priority };
  // With several threads, tasks run at the same time and may end in another order.
  explicit Worker(const char* name, Rank rank = Rank::equal, std::size_t threads = 1);
  ~Worker() override;

  void run(Task task) override;
  // Each thread runs `task` once, before its next task from the queue.
  void run_on_each_thread(const std::function<void()>& task);
  // Drops the tasks that have not begun and waits for the running ones.
  void stop();

 private:
  void loop(std::deque<Task>& own_tasks);

  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Task> tasks_;
  std::vector<std::deque<Task>> own_tasks_;  // by thread
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace starling
