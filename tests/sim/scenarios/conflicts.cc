// The conflict journal: each value that lost has one line, also after a crash (R4.6).
#include <array>
#include <string>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/two_sides.h"

namespace starling::sim {
namespace {

void expect_conflicts(Stage& stage, NodeIndex node, int wanted, const std::string& when) {
  const auto told = stage.ask(node, {wire::CommandCode::conflicts, 0, "", {}, 0});
  const auto* text = std::get_if<std::string>(&told);
  const std::string journal = text != nullptr ? *text : std::string();
  constexpr std::string_view loser = "\"lost\":";
  int lines = 0;
  for (auto at = journal.find(loser); at != std::string::npos; at = journal.find(loser, at + 1)) {
    ++lines;
  }
  stage.expect(lines == wanted, "journal",
               "the journal of a node has " + std::to_string(lines) + " lines instead of " +
                   std::to_string(wanted) + " " + when);
}

// Both nodes list the same losers, each once, and still have them after a crash.
void conflicts_are_noted(Stage& stage) {
  TwoSides two(stage);
  for (const char* line : {"SET k earlier", "HSET h f earlier", "ZADD z 1 earlier"}) {
    two.a(line);
  }
  for (const char* line : {"SET k later", "HSET h f later", "ZADD z 2 earlier", "SET alone x"}) {
    two.b(line);
  }
  two.heal();
  const auto check = [&](const char* when) {
    for (const NodeIndex node : {two.node_a(), two.node_b()}) {
      expect_conflicts(stage, node, 3, when);
    }
  };
  for (const NodeIndex node : {two.node_a(), two.node_b()}) {
    stage.checkpoint(node);
  }
  check("after a checkpoint");
  for (const NodeIndex node : {two.node_a(), two.node_b()}) {
    stage.kill(node);
    stage.start(node);
  }
  stage.settle();
  check("after a crash");
}

// The checkpoint that had the line of a conflict fails. A later one must write the line, because
// the log before it is not replayed.
void conflict_in_failed_checkpoint(Stage& stage) {
  const NodeIndex other = stage.node();
  const NodeIndex node =
      stage.node([](replica::Config& config) { config.checkpoint_age = std::chrono::seconds(1); });
  stage.settle();
  stage.isolate(node);
  stage.cluster().disk(node).leave_no_room_for_checkpoints(true);
  stage.set(other, "k", "one");
  stage.set(node, "k", "another");
  stage.heal();
  stage.run(30 * second);
  stage.expect(stage.view(node).checkpoint_failures > 0, "R5.2", "no checkpoint has failed");
  stage.cluster().disk(node).leave_no_room_for_checkpoints(false);
  stage.checkpoint(node);
  stage.kill(node);
  stage.start(node);
  stage.settle();
  expect_conflicts(stage, node, 1, "after a failed checkpoint and a crash");
}

// A flush removes an undecided key. Its conflict must still be listed.
void flush_of_undecided(Stage& stage) {
  TwoSides two(stage);
  two.a("SET k earlier");
  two.b("SET k later");
  stage.checkpoint(two.node_b());
  stage.kill(two.node_b());
  stage.start(two.node_b());  // k is cold there when the concurrent write arrives
  two.heal();
  two.b_answers("GET k", "later");
  two.b("FLUSHALL");
  expect_conflicts(stage, two.node_b(), 1, "after a flush");
  stage.kill(two.node_b());
  stage.start(two.node_b());
  stage.settle();
  expect_conflicts(stage, two.node_b(), 1, "after a flush and a crash");
}

// n0 writes a text, n1 a later number, and n2 an increment. n3 deletes the key and has seen only
// the number. The journal once missed that the text then hides the increment (seed 358).
void delete_the_winner(Stage& stage, const std::array<const char*, 3>& writes,
                       bool is_cold = false) {
  const std::array nodes{stage.node(), stage.node(), stage.node(), stage.node()};
  stage.settle();
  for (const NodeIndex node : {nodes[0], nodes[2]}) {
    stage.isolate(node);
  }
  for (std::size_t i = 0; i < writes.size(); ++i) {
    (void)stage.redis(nodes[i], writes[i]);
    stage.run(second);
  }
  stage.heal();
  stage.isolate(nodes[3]);
  stage.run(10 * second);
  stage.checkpoint(nodes[0]);
  expect_conflicts(stage, nodes[0], 1, "before the delete");
  if (is_cold) {
    stage.kill(nodes[0]);
    stage.start(nodes[0]);
  }
  (void)stage.redis(nodes[3], "DEL k");
  stage.heal();
  stage.settle();
  stage.checkpoint(nodes[0]);
  expect_conflicts(stage, nodes[0], 2, "after the delete");
}

void winner_deleted(Stage& stage) {
  delete_the_winner(stage, {"SET k text", "SET k 5", "INCRBY k 2"});
}

// The delete changes no value in memory, so the checkpoint once compared none (seed 736).
void cold_winner_deleted(Stage& stage) {
  delete_the_winner(stage, {"SET k text", "SET k 5", "INCRBY k 2"}, /*is_cold=*/true);
}

void winning_field_deleted(Stage& stage) {
  delete_the_winner(stage, {"HSET k f text", "HSET k f 5", "HINCRBY k f 2"});
}

constexpr std::array rows_of_conflicts = {
    Scenario{"conflicts_are_noted", "a lost value is in the journals of both nodes, once",
             conflicts_are_noted},
    Scenario{"conflict_in_failed_checkpoint",
             "the journal keeps a line whose first checkpoint has failed",
             conflict_in_failed_checkpoint},
    Scenario{"flush_of_undecided",
             "FLUSHALL after a conflict on a key on disk: the journal keeps the line",
             flush_of_undecided},
    Scenario{"winner_deleted",
             "DEL of the number that won: the journal names the increments that a text hides now",
             winner_deleted},
    Scenario{"cold_winner_deleted", "the same for a string that is only on disk",
             cold_winner_deleted},
    Scenario{"winning_field_deleted", "the same for a field of a hash", winning_field_deleted},
};

}  // namespace

std::span<const Scenario> scenarios_of_conflicts() { return rows_of_conflicts; }

}  // namespace starling::sim
