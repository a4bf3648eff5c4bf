// Decides how long own writes wait for more of them before they go to a peer (R6.1).
#pragma once

#include <algorithm>
#include <cstdint>

namespace starling::replica {

// A message costs several times as much as a write, and so does the timer that sends it. So writes
// that follow a push closely share the next one. The first write after a pause never waits.
// In a steady flow, a later write sends the earlier ones, and the timer is only for the last ones.
// Example: 10,000 single writes a second are some 1,200 messages to each peer.
class PushPace {
 public:
  // True if so many ops should wait for more.
  [[nodiscard]] bool gathers(std::uint64_t ops, std::uint64_t now_us) const {
    return (ops < max_ops && now_us < pushed_us_ + (is_steady() ? steady_gather_us : gather_us)) ||
           (ops < max_distant_ops && now_us < pushed_us_ + distant_gather_us_);
  }
  // The time for the timer.
  [[nodiscard]] std::uint64_t latest_push_us() const {
    return pushed_us_ + std::max(is_steady() ? pause_us : gather_us, distant_gather_us_);
  }
  [[nodiscard]] bool is_steady() const { return close_pushes_ == steady_pushes; }

  // For a link between zones, where bytes cost more than a short delay (R6.5).
  void set_round_trip(std::uint64_t round_trip_us) {
    distant_gather_us_ = std::min(round_trip_us / 8, max_distant_gather_us);
  }
  void pushed(std::uint64_t ops, std::uint64_t now_us) {
    const bool is_close = ops >= min_steady_ops && now_us < pushed_us_ + pause_us;
    close_pushes_ = is_close ? std::min(close_pushes_ + 1, steady_pushes) : 0;
    pushed_us_ = now_us;
  }

 private:
  static constexpr std::uint64_t max_ops = 64;
  static constexpr std::uint64_t gather_us = 500;
  static constexpr std::uint64_t steady_gather_us = 750;
  static constexpr std::uint64_t pause_us = 2500;  // ends a flow
  // A client that waits until a peer shows each write must not cause a steady flow.
  static constexpr std::uint64_t min_steady_ops = 3;
  static constexpr unsigned steady_pushes = 16;
  static constexpr std::uint64_t max_distant_ops = 1024;
  static constexpr std::uint64_t max_distant_gather_us = 5000;

  std::uint64_t pushed_us_ = 0;
  std::uint64_t distant_gather_us_ = 0;
  unsigned close_pushes_ = 0;  // in a row
};

}  // namespace starling::replica
