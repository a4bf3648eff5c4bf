// Tombstones of deleted counters and of remove-wins sets: they are dropped when no concurrent write
// can arrive any more, and not before (R9).
#include <array>
#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

using enum wire::CommandCode;

void must(Stage& stage, NodeIndex node, const wire::Command& command) {
  stage.expect(!std::holds_alternative<wire::Error>(stage.ask(node, command)), "sim",
               "a command was refused: this scenario proves nothing");
}
void add(Stage& stage, NodeIndex node, std::int64_t number) {
  must(stage, node, {incr, 0, "n", {}, number});
}
void remove(Stage& stage, NodeIndex node) { must(stage, node, {del, 0, "n", {}, 0}); }

// Makes two checkpoints. The first writes the tombstone, the second may drop it.
void let_go(Stage& stage, NodeIndex node) {
  for (int i = 0; i < 2; ++i) {
    stage.run(3 * second);  // until everything is synced and acknowledged
    stage.set(node, "other", std::to_string(i));
    stage.checkpoint(node);
  }
}

// A restart clears the memory, which could otherwise hide a missing row.
void restart(Stage& stage, NodeIndex node) {
  stage.kill(node);
  stage.start(node);
}

// Keeps all entries of this origin away from n0, whoever sends them.
void hide(Stage& stage, const Origin& origin) {
  stage.cluster().network.drop([=](std::size_t, std::size_t to, const wire::PeerMessage& message) {
    const auto* push = std::get_if<wire::Push>(&message);
    return to == 0 && push != nullptr && push->run.origin == origin;
  });
}

void expect_everywhere(Stage& stage, const std::string& value) {
  stage.cluster().network.drop({});
  stage.heal();
  stage.settle();
  for (NodeIndex node = 0; node < stage.cluster().size(); ++node) {
    value.empty() ? stage.expect_redis(node, "GET n", wire::Nil{})
                  : stage.expect_value(node, "n", value);
  }
}

// n1 is away. It has not seen the delete, and increments the counter.
void adds_to_what_was_deleted(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  add(stage, n1, 5);
  stage.settle();
  stage.run(3 * second);
  stage.isolate(n1);
  remove(stage, n0);
  let_go(stage, n0);
  restart(stage, n0);
  add(stage, n1, 2);
  expect_everywhere(stage, "2");
}

// The same with a field, whose tombstone a read meets in memory.
void adds_to_a_deleted_field(Stage& stage) {
  const NodeIndex n0 = stage.node([](replica::Config& config) { config.page_cells = 2; });
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.expect_redis(n1, "HINCRBY h n 5", std::int64_t{5});
  stage.settle();
  stage.isolate(n1);
  stage.expect_redis(n0, "HSET h other v", std::int64_t{1});
  stage.expect_redis(n0, "HDEL h n", std::int64_t{1});
  let_go(stage, n0);
  stage.expect_redis(n0, "HKEYS h", std::vector<std::string>{"other"});
  stage.expect_redis(n1, "HINCRBY h n 2", std::int64_t{7});
  stage.heal();
  stage.settle();
  stage.expect_redis(n0, "HGET h n", std::string("2"));
}

// n1 has the delete on its disk and acknowledges it. Its earlier increment has not reached n0 yet.
void overtaken_increment(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  (void)stage.node();
  stage.settle();
  add(stage, n1, 5);
  stage.settle();
  hide(stage, stage.view(n1).origin);
  add(stage, n1, 2);
  remove(stage, n0);
  let_go(stage, n0);
  restart(stage, n0);
  expect_everywhere(stage, "2");
}

// The same with a process that has ended: only n2 has its last increment.
void increment_of_the_dead(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  (void)stage.node();
  stage.settle();
  add(stage, n1, 5);
  stage.settle();
  stage.run(3 * second);
  stage.hold_syncs(n1);
  const Origin ended = stage.view(n1).origin;
  hide(stage, ended);
  add(stage, n1, 2);
  stage.run(100 * ms);
  stage.cut_power(n1);
  stage.cluster().hold_syncs(n1, false);
  remove(stage, n0);
  stage.cluster().network.drop([=](std::size_t, std::size_t to, const wire::PeerMessage& message) {
    const auto* push = std::get_if<wire::Push>(&message);
    return to < 2 && push != nullptr && push->run.origin == ended;
  });
  stage.start(n1);
  let_go(stage, n0);
  restart(stage, n0);
  expect_everywhere(stage, "2");
}

// n2 goes back to a backup from before the delete. The others have dropped the tombstone.
void deleted_before_the_backup(Stage& stage) {
  const auto forgetful = [](replica::Config& config) { config.log_budget_bytes = 0; };
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node(forgetful);
  const NodeIndex n2 = stage.node(forgetful);
  add(stage, n0, 5);
  stage.settle();
  stage.run(3 * second);
  stage.checkpoint(n2);
  auto backup = stage.cluster().disk(n2).backup();
  remove(stage, n1);
  for (const NodeIndex node : {n0, n1, n2}) {
    let_go(stage, node);
  }
  stage.run(3 * second);
  stage.kill(n2);
  stage.cluster().restore(n2, std::move(backup));
  for (const NodeIndex node : {n0, n1}) {  // a restart clears the entries in memory
    stage.kill(node);
    stage.start(node);
  }
  stage.start(n2);
  expect_everywhere(stage, "");
  stage.expect(stage.view(n2).state_syncs > 0, "sim",
               "n2 was healed by a log: this scenario proves nothing");
}

// ---------------------------------------------------------------- remove-wins sets

bool has_tombstone(Stage& stage, NodeIndex node) {
  const wire::Result cells = stage.ask(node, {explain, 0, "s", {}, 0});
  return std::holds_alternative<std::string>(cells) &&
         std::get<std::string>(cells).contains("\"remove\"");
}

void collect(Stage& stage, NodeIndex node) {
  let_go(stage, node);
  stage.run(100 * ms);
  stage.expect(!has_tombstone(stage, node), "R9.4", "a stable tombstone stays");
}

void expect_members_everywhere(Stage& stage, const std::vector<std::string>& members) {
  stage.cluster().network.drop({});
  stage.heal();
  stage.settle();
  for (NodeIndex node = 0; node < stage.cluster().size(); ++node) {
    stage.expect_redis(node, "CRDT.RWMEMBERS s", members);
  }
}

// n0 has deleted the tombstone and adds the element again, while n1 and n2 still have it.
void added_after_collection(Stage& stage) {
  const NodeIndex n0 =
      stage.node([](replica::Config& config) { config.checkpoint_age = std::chrono::seconds(1); });
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  must(stage, n0, {rw_set_add, 0, "s", {"x"}, 0});
  stage.settle();
  stage.cluster().network.drop(
      [=](std::size_t from, std::size_t, const wire::PeerMessage& message) {
        return from == n0 && std::holds_alternative<wire::Push>(message);
      });
  must(stage, n1, {rw_set_remove, 0, "s", {"x"}, 0});
  stage.run(8 * second);
  stage.expect(!has_tombstone(stage, n0), "R9.4", "a stable tombstone stays");
  stage.expect(has_tombstone(stage, n1) && has_tombstone(stage, n2), "sim",
               "the other nodes have no tombstone: this scenario proves nothing");
  must(stage, n0, {rw_set_add, 0, "s", {"x"}, 0});
  expect_members_everywhere(stage, {"x"});
}

// n1 acknowledges the remove. Its earlier add has not reached n0 yet.
void overtaken_add(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  (void)stage.node();
  stage.settle();
  hide(stage, stage.view(n1).origin);
  must(stage, n1, {rw_set_add, 0, "s", {"x", "y"}, 0});
  must(stage, n0, {rw_set_remove, 0, "s", {"x"}, 0});
  let_go(stage, n0);
  restart(stage, n0);
  expect_members_everywhere(stage, {"y"});
}

// The masked add goes with the tombstone, and the key with its last add.
void masked_add_is_collected(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.isolate(n1);
  must(stage, n1, {rw_set_add, 0, "s", {"x"}, 0});
  must(stage, n0, {rw_set_remove, 0, "s", {"x"}, 0});
  let_go(stage, n0);
  expect_members_everywhere(stage, {});
  collect(stage, n0);
  expect_members_everywhere(stage, {});
  stage.expect_redis(n1, "EXISTS s", std::int64_t{0});
  stage.expect(!has_tombstone(stage, n1), "R9.4", "the tombstone stays at the other node");
}

constexpr std::array of_tombstones = {
    Scenario{"adds_to_what_was_deleted",
             "DEL || INCR of a node that is unreachable: the new increment survives",
             adds_to_what_was_deleted},
    Scenario{"adds_to_a_deleted_field", "a read drops no tombstone that an absent node still needs",
             adds_to_a_deleted_field},
    Scenario{"overtaken_increment",
             "a tombstone stays while increments are on their way, even if an Ack overtakes them",
             overtaken_increment},
    Scenario{"increment_of_the_dead",
             "a tombstone stays while an ended process may have written more increments",
             increment_of_the_dead},
    Scenario{"deleted_before_the_backup", "a deleted counter does not come back from an old disk",
             deleted_before_the_backup},
    Scenario{"added_after_collection",
             "an add counts also at nodes that still have a tombstone which its node has deleted",
             added_after_collection},
    Scenario{"overtaken_add",
             "the tombstone of a remove stays while a concurrent add is on its way", overtaken_add},
    Scenario{"masked_add_is_collected", "a stable tombstone goes with the adds that it masks",
             masked_add_is_collected},
};

}  // namespace

std::span<const Scenario> scenarios_of_tombstones() { return of_tombstones; }

}  // namespace starling::sim
