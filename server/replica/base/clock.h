// The time, which the shell passes to the core.
#pragma once

#include <cstdint>

namespace starling::replica {

inline constexpr std::uint64_t second_us = 1'000'000;

// The core reads no clock and gets both times as arguments. The monotonic time drives timers; the
// wall time is only used for timestamps and deadlines.
struct Now {
  std::uint64_t monotonic_us = 0;
  std::uint64_t unix_ms = 0;
};

}  // namespace starling::replica
