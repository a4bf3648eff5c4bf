// The pace of a load at a fixed rate. The latency of a request counts from when it was due, so that
// the time in queues counts, too.
#pragma once

#include <chrono>
#include <cstdint>

namespace starling::bench {

using SteadyClock = std::chrono::steady_clock;

inline SteadyClock::duration from_seconds(double seconds) {
  return std::chrono::duration_cast<SteadyClock::duration>(std::chrono::duration<double>(seconds));
}

struct Pace {
  SteadyClock::time_point begin;
  double per_second = 0;

  [[nodiscard]] SteadyClock::time_point due(std::uint64_t request) const {
    return begin + from_seconds(static_cast<double>(request) / per_second);
  }
};

}  // namespace starling::bench
