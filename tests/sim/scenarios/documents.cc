// JSON documents: conflicts reach the journal, and orphans leave every node (decision 0071).
#include <algorithm>
#include <array>
#include <string>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/state_transfers.h"
#include "tests/sim/scenarios/strong_stage.h"
#include "tests/sim/scenarios/two_sides.h"

namespace starling::sim {
namespace {

constexpr const char* nested_document = R"(JSON.SET d . {"n":1,"a":{"b":{"c":[1]}}})";

// The judge checks that the disks have the cells that follow from the logs.
void expect_json_nodes(Stage& stage, std::ptrdiff_t wanted) {
  stage.heal();
  stage.settle();
  stage.run(2 * second);
  stage.settle();
  for (NodeIndex node = 0; node < stage.cluster().size(); ++node) {
    stage.checkpoint(node);
    const std::ptrdiff_t cells = std::ranges::count_if(
        stage.cluster().judge().history().node(node).state.cells(),
        [](const auto& cell) { return cell.first.cell.kind() == CellKind::json_node; });
    stage.expect(cells == wanted, "0071",
                 "n" + std::to_string(node) + " has " + std::to_string(cells) +
                     " cells of documents instead of " + std::to_string(wanted));
  }
}

void edit_inside(TwoSides& two) {
  two.b(R"(JSON.SET d .a.b.x {"y":[2]})");
  two.b("JSON.ARRAPPEND d .a.b.c 3");
  two.b("JSON.NUMINCRBY d .n 5");
}

void orphans_of_subtree(Stage& stage) {
  TwoSides two(stage, {nested_document});
  two.a("JSON.DEL d .a");
  two.a("JSON.SET d .n 7");
  edit_inside(two);
  two.agree("JSON.GET d", R"({"n":7})");
  expect_json_nodes(stage, 4);  // the head, n, and the size of each writer
}

void orphans_of_flush(Stage& stage) {
  TwoSides two(stage, {nested_document});
  two.a("FLUSHALL");
  edit_inside(two);
  two.agree("DBSIZE", 0);
  expect_json_nodes(stage, 0);
}

// b has its edits only on disk, so only a finds the orphans. It may not write before it restarts.
void orphans_after_crash(Stage& stage) {
  TwoSides two(stage, {nested_document});
  two.a("DEL d");
  edit_inside(two);
  stage.checkpoint(two.node_b());
  stage.kill(two.node_b());
  stage.start(two.node_b());
  stage.flood_memory(two.node_b());
  two.agree("EXISTS d", 0);
  stage.kill(two.node_a());
  stage.start(two.node_a());
  expect_json_nodes(stage, 0);
}

// Neither node applies the entries of the other.
void orphans_in_joined_states(Stage& stage) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node(forgetful);
  stage.settle();
  (void)stage.redis(n0, nested_document);
  stage.settle();
  stage.isolate(n1);
  (void)stage.redis(n0, "DEL d");
  (void)stage.redis(n1, R"(JSON.SET d .a.b.x {"y":[2]})");
  cut_log(stage, n0);
  cut_log(stage, n1);
  stage.heal();
  stage.run(15 * second);
  expect_taken_over(stage, n0);
  expect_json_nodes(stage, 0);
}

void lost_subtree_is_noted(Stage& stage) {
  TwoSides two(stage, {R"(JSON.SET d . {"list":[0,{}]})"});
  two.a(R"(JSON.SET d .list[1].v {"a":[1]})");
  two.b(R"(JSON.SET d .list[1].v {"b":2})");
  two.heal();
  for (const NodeIndex node : {two.node_a(), two.node_b()}) {
    stage.kill(node);
    stage.start(node);
    stage.settle();
    const auto told = stage.ask(node, {wire::CommandCode::conflicts, 0, "", {}, 0});
    const auto* const journal = std::get_if<std::string>(&told);
    stage.expect(journal != nullptr && journal->contains(R"("path":"$.list[1].v")") &&
                     journal->contains(R"("lost":{"value":"{\"a\":[1]}")"),
                 "journal", "the journal of a node lacks the value that lost");
  }
}

void bitmap_becomes_string(Stage& stage) {
  stage.cluster().in_turns =
      InTurns{.long_cells = 20, .longest_pause_us = 200 * ms, .is_steady = true};
  add_nodes(stage, 2);
  (void)stage.redis(0, "SET bits " + std::string(8000, 'x') + " EX 1000");
  (void)stage.redis(0, "SETBIT bits 7 1");
  stage.settle();
  const LaterAnswer appended = stage.begin(0, "APPEND bits y");
  for (int turn = 0; turn < 1000 && !*appended; ++turn) {
    stage.expect_redis(1, "EXISTS bits", std::int64_t{1});
    stage.run(20 * ms);
  }
  stage.settle();
  stage.expect_redis(1, "STRLEN bits", std::int64_t{8001});
}

constexpr std::array rows_of_documents = {
    Scenario{"bitmap_becomes_string", "a peer never lacks a large bitmap that APPEND rewrites",
             bitmap_becomes_string},
    Scenario{"orphans_of_subtree", "edits inside deleted and replaced values leave no cells",
             orphans_of_subtree},
    Scenario{"orphans_of_flush", "edits of a flushed document leave no cells", orphans_of_flush},
    Scenario{"orphans_after_crash", "the same for a deleted document on disk, with crashes",
             orphans_after_crash},
    Scenario{"orphans_in_joined_states", "the same if the writes meet in a state transfer",
             orphans_in_joined_states},
    Scenario{"lost_subtree_is_noted", "the journal has the path and the text of a lost object",
             lost_subtree_is_noted},
};

}  // namespace

std::span<const Scenario> scenarios_of_documents() { return rows_of_documents; }

}  // namespace starling::sim
