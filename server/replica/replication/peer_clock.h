// How far the wall clock of a peer is ahead, from the times in its messages (R6.2).
#pragma once

#include <cstdint>
#include <optional>

#include "crdt/mutants.h"

namespace starling::replica {

// A message that was delayed, or that waited while this process stood still, shows the same as a
// clock that was set back. So a step back counts only when the messages have shown it for a while.
class PeerClock {
 public:
  // `ahead_ms` is that of one message, as DeadlineClocks::ahead_ms gives it.
  void heard(std::int64_t ahead_ms, std::uint64_t now_us) {
    constexpr std::int64_t noise_ms = 20;
    constexpr std::uint64_t doubt_us = 500'000;
    if (ahead_ms_ && ahead_ms < *ahead_ms_ - noise_ms && !mutant("late_heartbeat_sets_clock")) {
      behind_since_us_ = behind_since_us_.value_or(now_us);
      if (now_us < *behind_since_us_ + doubt_us) {
        return;
      }
    }
    ahead_ms_ = ahead_ms;
    behind_since_us_.reset();
  }
  [[nodiscard]] std::int64_t ahead_ms() const { return ahead_ms_.value_or(0); }

 private:
  std::optional<std::int64_t> ahead_ms_;
  std::optional<std::uint64_t> behind_since_us_;
};

}  // namespace starling::replica
