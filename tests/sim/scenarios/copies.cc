// Nodes that have nothing copy the rows or the files of a state (R7.1, decisions 0017 and 0057).
#include <array>

#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/scenarios/state_transfers.h"

namespace starling::sim {
namespace {

using Source = void (*)(replica::Config&);

void small_file_pieces(replica::Config& config) {
  small_slices(config);
  config.file_copy_bytes = 0;
}

// A member that has nothing copies a state, and a client writes to it meanwhile.
template <Source source>
void written_during_first_copy(Stage& stage) {
  const NodeIndex n0 = stage.node(source);
  const NodeIndex n1 = stage.node(small_slices);
  stage.settle();
  stage.isolate(n1);
  stage.fill(n0, 40);
  (void)stage.redis(n0, "SADD fruit apple");
  cut_log(stage, n0);
  SliceCounter slices(stage, n1);
  stage.heal();
  slices.run_until(3);
  (void)stage.redis(n1, "SADD fruit pear");
  stage.settle();
  expect_taken_over(stage, n1);
  stage.expect_redis(n1, "SCARD fruit", std::int64_t{2});
  stage.expect_redis(n1, "DBSIZE", std::int64_t{41});
}

template <Source source>
void dies_during_first_copy(Stage& stage) {
  const NodeIndex n0 = stage.node(source);
  stage.fill(n0, 20);
  cut_log(stage, n0);
  const NodeIndex n1 = stage.node(small_slices);
  for (std::uint64_t writes = 1; writes <= 40; ++writes) {
    stage.cluster().disk(n1).die_in(writes);
    stage.run(2 * second);
    stage.start(n1);
  }
  stage.cluster().keep_alive(n1);
  stage.settle();
  stage.expect_value(n1, "filler19", "x");
  stage.expect_redis(n1, "DBSIZE", std::int64_t{20});
}

void log_after_copy(Stage& stage) {
  const NodeIndex n0 = stage.node();
  stage.fill(n0, 20);
  cut_log(stage, n0);
  const NodeIndex n1 = stage.node();
  stage.settle();
  expect_taken_over(stage, n1);
  stage.fill(n0, 20);
  stage.run(3 * second);  // until n0 knows that n1 has synced
  stage.checkpoint(n0);
  stage.run(2 * second);
  stage.expect(stage.cluster().disk(n0).bounds().first > stage.view(n0).state_position, "R5.7",
               "n0 keeps a log that no member needs");
}

// The node whose state is read crashes in between, and its snapshot is lost.
template <Source source>
void source_dies(Stage& stage) {
  const NodeIndex n0 = stage.node(source);
  stage.fill(n0, 40);
  cut_log(stage, n0);
  const NodeIndex n1 = stage.node([](replica::Config& config) { config.window_bytes = 200; });
  SliceCounter slices(stage, n1);
  slices.run_until(3);
  stage.kill(n0);
  stage.start(n0);
  stage.set(n0, "filler1", "changed");
  stage.settle();
  slices.expect_at_least(7);
  stage.expect_value(n1, "filler1", "changed");
  stage.expect_value(n1, "filler39", "x");
}

NodeIndex source_of_files(Stage& stage) {
  const NodeIndex node = stage.node(small_file_pieces);
  stage.fill(node, 40);
  cut_log(stage, node);
  return node;
}

void expect_one_file_copy(Stage& stage, NodeIndex node) {
  expect_taken_over(stage, node);
  stage.expect(stage.cluster().disk(node).file_copies() == 1, "R7.1",
               "a new node has not begun exactly one copy of files");
  stage.expect_value(node, "filler39", "x");
}

void files_are_copied(Stage& stage) {
  const NodeIndex n0 = source_of_files(stage);
  (void)stage.redis(n0, "SET k v PX 60000");
  wire::Request request;
  request.op_id = OpId{1, 1};
  request.commands = {{wire::CommandCode::incr, 0, "n", {}, 5}};
  (void)ask(stage.cluster(), n0, request);
  const NodeIndex n1 = stage.node();
  SliceCounter(stage, n1).run_until(3);
  stage.set(n0, "filler1", "changed");
  stage.checkpoint(n0);
  stage.settle();
  expect_one_file_copy(stage, n1);
  stage.expect_value(n1, "filler1", "changed");
  (void)ask(stage.cluster(), n1, request);
  stage.expect_value(n1, "n", "5");
  stage.run(35 * second);
  stage.expect(!stage.cluster().disk(n0).has_links(), "R7.1", "links outlive their copy");
  stage.cluster().stop(n0);
  stage.run(120 * second);
  stage.expect_redis(n1, "DBSIZE", std::int64_t{41});
}

void files_do_not_open(Stage& stage) {
  source_of_files(stage);
  const NodeIndex n1 = stage.node();
  stage.cluster().disk(n1).refuse_files();
  stage.settle();
  expect_one_file_copy(stage, n1);
}

void links_on_full_disk(Stage& stage) {
  const NodeIndex n0 = source_of_files(stage);
  const NodeIndex n1 = stage.node();
  SliceCounter(stage, n1).run_until(3);
  stage.expect(stage.cluster().disk(n0).has_links(), "sim", "the source sends no files");
  stage.cluster().disk(n0).set_low(true);
  stage.run(2 * second);
  stage.expect(!stage.cluster().disk(n0).has_links(), "R7.1", "links keep a disk full");
  stage.cluster().disk(n0).set_low(false);
  stage.settle();
  expect_one_file_copy(stage, n1);
}

constexpr std::array of_copies = {
    Scenario{"written_during_first_copy",
             "a write survives the copy of a state to a node that had nothing",
             written_during_first_copy<small_slices>},
    Scenario{"dies_during_first_copy",
             "a new node that crashes at any row of its copy gets all of it",
             dies_during_first_copy<small_slices>},
    Scenario{"log_after_copy", "the source of a state cuts its log once the copy has ended",
             log_after_copy},
    Scenario{"source_dies", "state transfer begins anew if its source crashes",
             source_dies<small_slices>},
    Scenario{"written_during_file_copy", "a write survives the copy of files",
             written_during_first_copy<small_file_pieces>},
    Scenario{"dies_during_file_copy",
             "a new node that crashes while it copies files gets the whole state",
             dies_during_first_copy<small_file_pieces>},
    Scenario{"source_of_files_dies", "a copy of files begins anew if its source crashes",
             source_dies<small_file_pieces>},
    Scenario{"files_are_copied",
             "files bring cells, deadlines and answers for retries, and their links end",
             files_are_copied},
    Scenario{"files_do_not_open", "a node that cannot use the files of a peer copies its rows",
             files_do_not_open},
    Scenario{"links_on_full_disk", "a source that is short of room releases its links",
             links_on_full_disk},
};

}  // namespace

std::span<const Scenario> scenarios_of_copies() { return of_copies; }

}  // namespace starling::sim
