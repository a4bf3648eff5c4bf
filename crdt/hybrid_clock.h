// A hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", OPODIS 2014): close to wall
// time, never going back, always after everything it has seen.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace starling {

// The upper 48 bits are Unix milliseconds, the lower 16 bits a counter. So timestamps compare as
// integers.
using Hlc = std::uint64_t;

[[nodiscard]] constexpr Hlc hlc_at(std::uint64_t unix_ms) { return unix_ms << 16; }
[[nodiscard]] constexpr std::uint64_t hlc_unix_ms(Hlc hlc) { return hlc >> 16; }

// A remote timestamp moves this clock forward to at most this much beyond its own physical time
// (R6.2), so that a clock far ahead does not win all conflicts. The remote entry itself is applied
// all the same.
inline constexpr std::chrono::milliseconds max_clock_adoption{500};

// A wall clock that shows an earlier time (2025-01-01) was never set.
inline constexpr std::uint64_t first_plausible_ms = 1'735'689'600'000;

// Time is an argument: the clock reads no time source.
class HybridClock {
 public:
  // Returns a new timestamp for a local event. It is greater than all earlier ones.
  [[nodiscard]] Hlc tick(std::uint64_t unix_ms) { return last_ = next(unix_ms); }

  // The timestamp that `tick` would return. A command that may write nothing uses it, and calls
  // `reach` only after a write. So reads do not advance the clock while the wall clock is wrong.
  [[nodiscard]] Hlc next(std::uint64_t unix_ms) const {
    return std::max(last_ + 1, hlc_at(unix_ms));
  }
  void reach(Hlc hlc) { last_ = std::max(last_, hlc); }

  // Moves the clock forward to a remote timestamp, but to at most physical time +
  // max_clock_adoption.
  void observe(Hlc seen, std::uint64_t unix_ms);

  // Restores the latest timestamp after a restart. A timestamp far ahead of the wall clock comes
  // from a time when the wall clock was wrong. It is dropped; otherwise this node would win all
  // conflicts until that time has come.
  void restore(Hlc high_water, std::uint64_t unix_ms);

  [[nodiscard]] Hlc last() const { return last_; }

 private:
  Hlc last_ = 0;
};

}  // namespace starling
