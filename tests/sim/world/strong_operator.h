// The commands of `kvctl strong`, for simulated clusters.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/world/cluster.h"

namespace starling::sim {

[[nodiscard]] wire::Command voters_command(const Cluster& cluster,
                                           const std::vector<std::size_t>& voters);
[[nodiscard]] wire::Command rule_command(std::string verb, std::string prefix);
// The running node that leads in the latest term.
[[nodiscard]] std::optional<std::size_t> strong_leader(const Cluster& cluster);
// Runs until a leader has put all rules into force. False if that takes a minute.
[[nodiscard]] bool await_rules(Cluster& cluster);
// Names the voters, and adds a rule for "s:". False if that fails.
[[nodiscard]] bool begin_strong_keys(Cluster& cluster, const std::vector<std::size_t>& voters);

}  // namespace starling::sim
