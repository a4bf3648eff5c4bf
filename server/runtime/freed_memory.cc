#include "server/runtime/freed_memory.h"

#include <chrono>

namespace starling {

void FreedMemory::after_second(double busy_cores, double traffic_bytes, double headroom_bytes) {
  if (!has_mimalloc()) {
    return;
  }
  constexpr double busy = 0.3;
  // Large values and state transfers need little CPU, unless each buffer is new memory.
  constexpr double much_traffic = 8 << 20;
  constexpr double freed_in_a_second = 192 << 20;  // by commands on large values
  const bool is_busy = busy_cores > busy || traffic_bytes > much_traffic;
  const bool has_room = headroom_bytes > freed_in_a_second;
  // An idle node has no delay: with one, mimalloc returns a page only when another is freed later.
  using namespace std::chrono_literals;
  set_purge_delays(is_busy && has_room ? 1500ms : 0ms, has_room ? 500ms : 0ms);
  idle_seconds_ = is_busy ? 0 : idle_seconds_ + 1;
  // A large checkpoint counts as load. A small one has ended six seconds after the load.
  if (idle_seconds_ == 2 || idle_seconds_ == 6) {
    collect();
  }
  if (sweep_ && is_busy) {
    sweep_->cancel();
  }
  constexpr int turns_each_second = 100;
  run_sweep(turns_each_second);
}

void FreedMemory::collect() {
  collect_heap();
  if (!sweep_) {
    sweep_ = std::make_unique<HeapSweep>();
  }
  for (Worker* worker : workers_) {
    worker->run_on_each_thread([] {
      constexpr std::chrono::milliseconds enough(100);  // bounds the wait of their other tasks
      (void)HeapSweep().run_for(enough);
      collect_heap();
    });
  }
}

// The main thread serves clients between two turns.
void FreedMemory::run_sweep(int turns) {
  constexpr std::chrono::microseconds turn(500);
  if (!sweep_ || sweep_->run_for(turn)) {
    sweep_.reset();
  } else if (turns > 1) {
    loop_.post([this, turns] { run_sweep(turns - 1); });
  }
}

}  // namespace starling
