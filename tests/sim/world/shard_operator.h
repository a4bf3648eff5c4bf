// The flags of shards and the commands of `kvctl shard`, for simulated clusters.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/world/cluster.h"

namespace starling::sim {

[[nodiscard]] inline replica::Config shard_node_config(std::size_t node) {
  replica::Config config;
  config.name = "n" + std::to_string(node);
  config.peer_address = config.name + ":7002";
  config.resp_address = config.name + ":6379";
  return config;
}

[[nodiscard]] inline wire::Command shard_command(std::vector<std::string> args) {
  return {wire::CommandCode::shard, 0, "", std::move(args), 1};
}

// Empty if the node is down, or takes part in no split.
[[nodiscard]] inline std::string_view split_step(const Cluster& cluster, std::size_t node) {
  const auto shard = cluster.up(node) ? cluster.view(node).shard : std::nullopt;
  return shard && shard->split ? shard->split->step : "";
}

// Says why a split to this epoch has not ended at one of the nodes; empty if it has at all.
[[nodiscard]] inline std::string unfinished_split(const Cluster& cluster,
                                                  const std::vector<std::size_t>& nodes,
                                                  std::uint32_t epoch) {
  for (const std::size_t node : nodes) {
    const replica::View view = cluster.up(node) ? cluster.view(node) : replica::View();
    if (!view.ready || !view.shard) {
      return cluster.name(node) + " is not ready" +
             (view.not_ready.empty() ? "" : ": " + view.not_ready.front().text);
    }
    if (const auto& split = view.shard->split) {
      return cluster.name(node) + " is at the step " + std::string(split->step) + ": " +
             split->waits_for;
    }
    if (view.shard->claim.epoch() < epoch) {
      return cluster.name(node) + " has no plan";
    }
  }
  return {};
}

}  // namespace starling::sim
