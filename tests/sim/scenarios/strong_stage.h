// The functions from which the scenarios of strong keys are written.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/raft/codec.h"
#include "tests/sim/base/describe.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/world/strong_operator.h"

namespace starling::sim {

using LaterAnswer = std::shared_ptr<std::optional<wire::Response>>;

// Nodes without voters.
inline void add_nodes(Stage& stage, std::size_t nodes, const Stage::Change& change = {}) {
  stage.cluster().leave_data_unjudged();
  while (stage.cluster().size() < nodes) {
    stage.node(change);
  }
  stage.run(second);
  stage.settle();
}

inline NodeIndex leader_of(Stage& stage) {
  stage.expect(await_rules(stage.cluster()), "liveness", "no leader has put the rules into force");
  return strong_leader(stage.cluster()).value_or(0);
}

// The first three nodes are voters, and keys that begin with "s:" are strong. Returns the leader.
inline NodeIndex strong_cluster(Stage& stage, std::size_t nodes = 3,
                                const Stage::Change& change = {}) {
  add_nodes(stage, nodes, change);
  stage.expect(begin_strong_keys(stage.cluster(), {0, 1, 2}), "liveness", "the rule is not added");
  return leader_of(stage);
}

inline NodeIndex other_voter(NodeIndex voter, std::size_t steps = 1) { return (voter + steps) % 3; }

inline std::string text_of(const LaterAnswer& answer) {
  return *answer ? describe((*answer)->results.back()) : "nothing";
}

inline void expect_answer(Stage& stage, const LaterAnswer& answer, std::string_view part,
                          const char* rule) {
  stage.expect(text_of(answer).contains(part), rule,
               "the answer is " + text_of(answer) + ", not " + std::string(part));
}

inline void expect_text(Stage& stage, const wire::Result& result, std::string_view part,
                        const char* rule) {
  stage.expect(describe(result).contains(part), rule,
               "the answer is " + describe(result) + ", not " + std::string(part));
}

// Drops all entries from one node, to one node, or both.
inline void drop_entries(Stage& stage, std::optional<NodeIndex> from, std::optional<NodeIndex> to) {
  stage.cluster().network.drop(
      [=](std::size_t sender, std::size_t receiver, const wire::PeerMessage& message) {
        return std::holds_alternative<wire::Push>(message) && from.value_or(sender) == sender &&
               to.value_or(receiver) == receiver;
      });
}

inline void drop_nothing(Stage& stage) { stage.cluster().network.drop({}); }

}  // namespace starling::sim
