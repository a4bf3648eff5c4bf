// Runs many seeds in several processes, and collects the results.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "tests/sim/checkers/coverage.h"
#include "tests/sim/world/cluster.h"

namespace starling::sim {

struct SeedsPlan {
  std::uint64_t first = 1;
  std::uint64_t count = 200;
  std::uint64_t jobs = 1;
  bool twice = false;  // runs each seed twice; the traces must be equal
  SeedKind kind = SeedKind::ordinary;
};

struct SeedsReport {
  std::map<std::uint64_t, std::uint64_t> digests;   // by seed
  std::map<std::uint64_t, std::string> complaints;  // by seed
  Coverage coverage;
  std::uint64_t operations = 0;
  std::uint64_t messages = 0;
  std::uint64_t virtual_us = 0;

  [[nodiscard]] std::uint64_t digest() const;  // of all traces
};

// Runs the seeds in rounds, and calls `progress` between them. A complaint or a crash ends only the
// round of its worker, so a long run finds more than the first fault.
[[nodiscard]] SeedsReport run_seeds(const SeedsPlan& plan,
                                    const std::function<void(const SeedsReport&)>& progress);

}  // namespace starling::sim
