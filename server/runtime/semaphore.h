// A semaphore whose waiter sleeps at once.
#pragma once

#include <semaphore.h>

namespace starling {

// std::binary_semaphore of libstdc++ 16 calls sched_yield four times before it sleeps. On a busy
// core each call gives another program a whole time slice, and a release does not end that wait.
// Runs on: any thread.
class Semaphore {
 public:
  Semaphore() { ::sem_init(&count_, /*pshared=*/0, /*value=*/0); }
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;
  ~Semaphore() { ::sem_destroy(&count_); }

  void release() { ::sem_post(&count_); }
  void acquire() {
    while (::sem_wait(&count_) != 0) {  // a signal has interrupted the wait
    }
  }

 private:
  sem_t count_{};
};

}  // namespace starling
