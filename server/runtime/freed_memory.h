// How long kvd keeps freed memory before it returns it to the system.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "server/runtime/allocator.h"
#include "server/runtime/loop.h"
#include "server/runtime/worker.h"

namespace starling {

// A checkpoint frees what the writes of the next second need, and to get it again from the system
// costs a page fault for every 4 KiB. So a busy node keeps freed memory for a while. Once it has
// been idle for some seconds, it returns all of it. A node near its memory bound keeps none.
// Does nothing in a program without mimalloc. Runs on: main thread.
class FreedMemory {
 public:
  // Each thread has a heap of its own, and only this thread can return its pages.
  FreedMemory(Loop& loop, std::vector<Worker*> workers)
      : loop_(loop), workers_(std::move(workers)) {}

  // Called once a second with the processor time that the process took in it, in cores, and the
  // bytes that it has sent and received. `headroom_bytes`: the distance of the process to its
  // bound.
  void after_second(double busy_cores, double traffic_bytes, double headroom_bytes);

 private:
  void collect();
  void run_sweep(int turns);

  Loop& loop_;
  std::vector<Worker*> workers_;
  int idle_seconds_ = 0;
  std::unique_ptr<HeapSweep> sweep_;  // of the heap of the main thread, which has the memtable
};

}  // namespace starling
