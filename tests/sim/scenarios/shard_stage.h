// The functions from which the scenarios of shards are written.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/scenarios/strong_stage.h"
#include "tests/sim/world/shard_operator.h"

namespace starling::sim {

// "{b}" has the slot 3300, and "{a}" the slot 15495.
inline constexpr const char* kept_key = "{b}";
inline constexpr const char* moved_key = "{a}";

inline NodeIndex shard_node(Stage& stage, const Stage::Change& change = {}) {
  stage.cluster().leave_data_unjudged();
  return stage.node([&](replica::Config& config) {
    config.resp_address = config.name + ":6379";
    if (change) {
      change(config);
    }
  });
}

// Founds a shard, and meets the first node.
inline NodeIndex found_shard(Stage& stage, const char* name, const char* slots) {
  const NodeIndex node = shard_node(stage, [&](replica::Config& config) {
    config.join.clear();
    config.shard = name;
    config.slots = *shard::Slots::parse(slots);
    config.meet = {"n0:7002"};
  });
  stage.run(2 * second);
  return node;
}

// A cluster with the value "old" in both keys, after `kvctl shard init s1`.
inline void whole_shard(Stage& stage, std::size_t nodes, const Stage::Change& change = {}) {
  while (stage.cluster().size() < nodes) {
    shard_node(stage, change);
  }
  stage.run(second);
  stage.set(0, kept_key, "old");
  stage.set(0, moved_key, "old");
  expect_text(stage, stage.ask(0, shard_command({"init", "s1", ""})), "ok", "R11.1");
  stage.settle();
}

inline wire::Command split_command(const std::vector<NodeIndex>& movers,
                                   const char* slots = "8192-16383") {
  wire::Command command = shard_command({"split", "s1", "s2", slots});
  for (const NodeIndex node : movers) {
    command.args.push_back("n" + std::to_string(node));
  }
  return command;
}

inline void plan_split(Stage& stage, NodeIndex at, const std::vector<NodeIndex>& movers,
                       const char* slots = "8192-16383") {
  const wire::Result result = stage.ask(at, split_command(movers, slots));
  stage.expect(result == wire::Result(wire::Ok{}), "R11.5", "no plan: " + describe(result));
}

// Ends all faults of the network, and waits for the sweeps.
inline void finish_split(Stage& stage, const std::vector<NodeIndex>& nodes) {
  stage.heal();
  drop_nothing(stage);
  for (int round = 0; round < 60 && !unfinished_split(stage.cluster(), nodes, 2).empty(); ++round) {
    stage.run(second);
  }
  const std::string why = unfinished_split(stage.cluster(), nodes, 2);
  stage.expect(why.empty(), "I10", "the split does not end: " + why);
}

inline void expect_owned(Stage& stage, NodeIndex node, const std::string& key,
                         const std::string& value) {
  expect_text(stage, stage.redis(node, "GET " + key), '"' + value + '"', "I10");
}

inline void expect_problem(Stage& stage, NodeIndex node, std::string_view part, const char* rule) {
  if (stage.cluster().failed()) {
    return;  // the node may not have started
  }
  std::string all;
  for (const replica::Problem& problem : stage.view(node).problems()) {
    all += problem.text + "; ";
  }
  stage.expect(
      all.contains(part), rule,
      stage.cluster().name(node) + " does not report \"" + std::string(part) + "\", but: " + all);
}

}  // namespace starling::sim
