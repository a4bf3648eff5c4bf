// How far a clock of a peer is ahead, from the times in its messages (R6.2).
#pragma once

#include <algorithm>
#include <cstdint>

namespace starling::replica {

// A message that waited in a queue, or while this process stood still, shows the same as a clock
// that was set back. So a message only gives bounds: the offset that it shows, and that offset plus
// its longest possible delay. The estimate moves only if it lies outside of these bounds.
// Example: the clocks agree, and a heartbeat comes 14 s late. Its round trip is 14.1 s, so the
// bounds are -14 s and 0.1 s. The estimate stays 0.
class PeerClock {
 public:
  // `ahead_ms` is that of one message, as DeadlineClocks::ahead_ms gives it. The message took at
  // most `delay_us`, which must be 0 for the first one.
  void heard(std::int64_t ahead_ms, std::uint64_t delay_us, std::uint64_t now_us) {
    // Two clocks for deadlines drift apart by at most 1 ms a second. The estimate sinks as fast, so
    // that no deadline of the peer is read too early.
    const auto drift_us = static_cast<std::int64_t>((now_us - heard_us_) / 1000);
    const std::int64_t min_us = ahead_ms * 1000;
    ahead_us_ =
        std::clamp(ahead_us_ - drift_us, min_us, min_us + static_cast<std::int64_t>(delay_us));
    heard_us_ = now_us;
  }
  [[nodiscard]] std::int64_t ahead_ms() const { return ahead_us_ / 1000; }

 private:
  std::int64_t ahead_us_ = 0;
  std::uint64_t heard_us_ = 0;
};

}  // namespace starling::replica
