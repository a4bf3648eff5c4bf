// Measures for how long replication in one direction has made no progress.
#pragma once

#include <cstdint>
#include <utility>

#include "crdt/version_vector.h"

namespace starling::replica {

// The goal stays fixed until the receiver has reached it. Otherwise the new writes of one origin
// would hide that another origin stands still.
class StallTimer {
 public:
  // Takes the version vectors of both sides. `now_us` never decreases.
  void update(const VersionVector& sender, const VersionVector& receiver, std::uint64_t now_us) {
    const bool is_reached = goal_.leq(receiver);
    if (is_reached) {
      goal_ = sender;
    }
    VersionVector done = goal_;
    done.meet(receiver);
    if (is_reached || done != done_) {
      done_ = std::move(done);
      progress_us_ = now_us;
    }
    stalled_ms_ = (now_us - progress_us_) / 1000;
  }
  [[nodiscard]] std::uint64_t stalled_ms() const { return stalled_ms_; }

 private:
  VersionVector goal_;
  VersionVector done_;  // the part of the goal that the receiver has
  std::uint64_t progress_us_ = 0;
  std::uint64_t stalled_ms_ = 0;
};

}  // namespace starling::replica
