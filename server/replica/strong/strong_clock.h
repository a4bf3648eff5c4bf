// The clock of S, on which the TTLs of strong keys run (R10.5).
#pragma once

#include <cstdint>
#include <optional>

#include "server/raft/messages.h"
#include "server/replica/base/clock.h"
#include "server/replica/base/deadline_clocks.h"

namespace starling::replica {

// Continues from the latest mark by the monotonic clock. A node applies a mark after its leader has
// read the clock, so a change of the leader can only set this clock back.
// Runs on: main thread.
class StrongClock {
 public:
  // Call it in each tick, and before each batch. `own`: set while this node leads.
  void follow(const strong::Mark& mark, const Dot& mark_dot,
              const std::optional<strong::Leadership>& own, DeadlineClocks& clocks, Now now);

 private:
  struct Anchor {
    Dot mark;
    std::int64_t time_ms = 0;
    std::uint64_t monotonic_us = 0;
  };
  std::optional<Anchor> anchor_;
  std::optional<strong::Leadership> exact_for_;  // the difference is fixed during it
};

}  // namespace starling::replica
