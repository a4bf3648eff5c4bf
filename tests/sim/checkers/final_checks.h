// The checks at the end of a seed, after all faults have healed and all clients have stopped.
#pragma once

#include <functional>
#include <optional>
#include <string>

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

// Runs until `problem` returns an empty text, and returns its last one. Gives up if no node applies
// an entry within the timeout, or after ten times the timeout.
[[nodiscard]] std::string run_while(Cluster& cluster, const std::function<std::string()>& problem,
                                    std::uint64_t timeout_us);

// Runs until all nodes agree. If no node makes progress for a minute, returns the reason.
[[nodiscard]] std::string settle(Cluster& cluster);

}  // namespace starling::sim
