#include "server/freed_memory.h"

#include <mimalloc.h>

// Tests and builds with a sanitizer keep their own allocator.
#pragma weak mi_option_set
#pragma weak mi_collect

namespace starling {

void FreedMemory::after_second(double busy_cores, double traffic_bytes, double headroom_bytes) {
  if (mi_option_set == nullptr || mi_collect == nullptr) {
    return;
  }
  constexpr double busy = 0.3;
  // Large values and state transfers need little CPU, unless each buffer is new memory.
  constexpr double much_traffic = 8 << 20;
  constexpr long while_busy_ms = 1500;
  // With a delay mimalloc returns a page only when one near it is freed later.
  constexpr long while_idle_ms = 0;
  const bool is_busy = busy_cores > busy || traffic_bytes > much_traffic;
  constexpr double freed_in_a_second = 192 << 20;  // by commands on large values
  constexpr long of_segments_ms = 500;             // the default of mimalloc
  const bool has_room = headroom_bytes > freed_in_a_second;
  mi_option_set(mi_option_decommit_delay, is_busy && has_room ? while_busy_ms : while_idle_ms);
  mi_option_set(mi_option_segment_decommit_delay, has_room ? of_segments_ms : 0);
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
  mi_collect(/*force=*/true);  // a few milliseconds for each GiB
  if (!sweep_) {
    sweep_ = std::make_unique<HeapSweep>();
  }
  for (Worker* worker : workers_) {
    worker->run_on_each_thread([] {
      constexpr std::chrono::milliseconds enough(100);  // bounds the wait of their other tasks
      (void)HeapSweep().run_for(enough);
      mi_collect(/*force=*/true);
    });
  }
}

// The strand serves clients between two turns.
void FreedMemory::run_sweep(int turns) {
  constexpr std::chrono::microseconds turn(500);
  if (!sweep_ || sweep_->run_for(turn)) {
    sweep_.reset();
  } else if (turns > 1) {
    loop_.post([this, turns] { run_sweep(turns - 1); });
  }
}

}  // namespace starling
