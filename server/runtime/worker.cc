#include "server/runtime/worker.h"

#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <utility>

#include <sched.h>

namespace starling {

std::thread start_thread(const char* name, Task body) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  std::thread thread;
  try {
    thread = std::thread(std::move(body));
  } catch (...) {
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    throw;
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  pthread_setname_np(thread.native_handle(), name);
  return thread;
}

// Keeps the policy and the niceness that an operator has chosen.
void ask_for_short_slices() {
  struct {  // of sched_setattr(2), which glibc 2.36 lacks
    std::uint32_t size, policy;
    std::uint64_t flags;
    std::int32_t niceness;
    std::uint32_t priority;
    std::uint64_t slice_ns, deadline_ns, period_ns;
  } thread{};
  if (::syscall(SYS_sched_getattr, 0, &thread, sizeof thread, 0) == 0 &&
      thread.policy == SCHED_OTHER) {
    thread.slice_ns = 300'000;
    (void)::syscall(SYS_sched_setattr, 0, &thread, 0);
  }
}

Worker::Worker(const char* name, Rank rank, std::size_t threads) : own_tasks_(threads) {
  const auto work = [this, rank](std::size_t thread) {
    if (rank == Rank::low_priority) {
      // On Linux this sets the priority of the calling thread only. On a busy core the thread still
      // gets a tenth of the time. If writes wait for it because memory is full, it gets the rest.
      constexpr int niceness = 10;
      (void)setpriority(PRIO_PROCESS, 0, niceness);
    }
    loop(own_tasks_[thread]);
  };
  for (std::size_t i = 0; i < threads; ++i) {
    threads_.push_back(start_thread(name, [work, i] { work(i); }));
  }
}

Worker::~Worker() { stop(); }

void Worker::run(Task task) {
  {
    const std::lock_guard lock(mutex_);
    if (stopping_) {
      return;
    }
    tasks_.push_back(std::move(task));
  }
  wake_.notify_one();
}

void Worker::run_on_each_thread(const std::function<void()>& task) {
  {
    const std::lock_guard lock(mutex_);
    for (std::deque<Task>& own : own_tasks_) {
      own.emplace_back(task);
    }
  }
  wake_.notify_all();
}

void Worker::stop() {
  std::deque<Task> dropped;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    dropped.swap(tasks_);
  }
  wake_.notify_all();
  for (std::thread& thread : threads_) {
    if (thread.joinable()) {
      thread.join();
    }
  }
}

void Worker::loop(std::deque<Task>& own_tasks) {
  for (;;) {
    Task task;
    {
      std::unique_lock lock(mutex_);
      wake_.wait(lock, [&] { return stopping_ || !tasks_.empty() || !own_tasks.empty(); });
      if (stopping_) {
        return;
      }
      std::deque<Task>& queue = own_tasks.empty() ? tasks_ : own_tasks;
      task = std::move(queue.front());
      queue.pop_front();
    }
    task();
  }
}

}  // namespace starling
