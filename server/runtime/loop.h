// The interfaces of the event loop and of background threads. Tests implement them without threads.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "server/replica/base/clock.h"

namespace starling {

using Task = std::move_only_function<void()>;

// Runs tasks one after another on the main thread.
class Loop {
 public:
  Loop() = default;
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;
  virtual ~Loop() = default;

  // Runs the task after all tasks that are ready now. May be called from any thread.
  virtual void post(Task task) = 0;
  // While the main thread handles ready sockets, runs the task right after the last of them.
  // Otherwise the same as `post`. Call it only on the main thread.
  virtual void post_behind_reads(Task task) { post(std::move(task)); }
  // Calls the wake handler at this monotonic time or a little earlier. Replaces the time of the
  // previous call.
  virtual void wake_at(std::uint64_t monotonic_us) = 0;
  [[nodiscard]] virtual replica::Now now() const = 0;
};

// Runs tasks one after another outside the main thread.
class Executor {
 public:
  Executor() = default;
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;
  virtual ~Executor() = default;

  virtual void run(Task task) = 0;
};

}  // namespace starling
