// The checks at the end of a seed, after all faults have healed and all clients have stopped.
#pragma once

#include <optional>

#include "tests/sim/world/cluster.h"

namespace starling::sim {

// All nodes must connect and reach the same V. Then all answers, scans, exports and digests must be
// equal, and no acknowledged write may be missing. Reports violations to the judge.
void check_at_the_end(Cluster& cluster);

// Sends a request to a node and waits for its answer, for at most ten seconds.
[[nodiscard]] std::optional<wire::Response> ask(Cluster& cluster, std::size_t node,
                                                wire::Request request);
[[nodiscard]] std::optional<wire::Response> ask(Cluster& cluster, std::size_t node,
                                                wire::Command command);

// Runs until all nodes agree. If no node makes progress for a minute, returns the reason.
[[nodiscard]] std::string settle(Cluster& cluster);

}  // namespace starling::sim
