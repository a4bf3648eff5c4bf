// Measures replication lag in seconds.
#pragma once

#include <cstdint>
#include <vector>

#include "crdt/version_vector.h"

namespace starling {

// Remembers since when this node has known of which writes. The lag of a replica is the age of the
// oldest of these writes that it lacks. No clock of another node takes part.
// The lag is a lower bound. It is too low by the time between two calls of `note` at most, or by a
// sixteenth, and it begins anew with each process.
class LagMeter {
 public:
  // `known` covers the writes of this node and of all connected members. `now_us` never decreases.
  void note(const VersionVector& known, std::uint64_t now_us);
  [[nodiscard]] double lag_seconds(const VersionVector& applied, std::uint64_t now_us) const;
  [[nodiscard]] std::size_t marks() const { return marks_.size(); }

 private:
  struct Mark {
    VersionVector known;
    std::uint64_t since_us = 0;
  };
  void thin_out(std::uint64_t now_us);

  std::vector<Mark> marks_;  // the oldest first; each covers those before it
};

}  // namespace starling
