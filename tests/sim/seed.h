// Runs one seed: a cluster of 3 to 7 nodes with clients and faults. Then all faults heal, all nodes
// must be equal, and all answers must match the oracle. A seed fails if too little has happened in
// it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/world/cluster.h"

namespace starling::sim {

struct SeedResult {
  std::optional<Violation> violation;
  std::uint64_t digest = 0;  // of the trace
  std::uint64_t nodes = 0;
  std::uint64_t operations = 0;
  std::uint64_t faults = 0;
  std::uint64_t virtual_us = 0;
  std::uint64_t messages = 0;
  Coverage coverage;
  std::vector<std::string> trace;
};

[[nodiscard]] SeedResult run_seed(const Cluster::Options& options);
[[nodiscard]] SeedResult run_strong_seed(const Cluster::Options& options);
[[nodiscard]] SeedResult run_split_seed(const Cluster::Options& options);

}  // namespace starling::sim
