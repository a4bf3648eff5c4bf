// Key rows, their lazy deadline index, and the move to disk format 4 (decision 0064).
#include <array>
#include <string>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/scenarios/state_transfers.h"

namespace starling::sim {
namespace {

void in_format_1(replica::Config& config) { config.creates_format_1 = true; }

wire::Command format_upgrade() { return {wire::CommandCode::raise_format, 0, "", {}, 0}; }

void expect_format(Stage& stage, NodeIndex node, unsigned wanted) {
  const unsigned format = stage.cluster().disk(node).format();
  stage.expect(format == wanted, "spec",
               stage.cluster().name(node) + " has disk format " + std::to_string(format));
}

void expect_no_cells(Stage& stage, NodeIndex node) {
  stage.checkpoint(node);
  stage.expect(!stage.cluster().disk(node).snapshot()->scan({}, meta_prefix)->valid(), "R4.4",
               "an expired key stays on the disk of " + stage.cluster().name(node));
}

void dies_during_format_upgrade(Stage& stage) {
  const NodeIndex n0 = stage.node(in_format_1);
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.redis(n0, "HSET h a 1 b 2");
  stage.redis(n0, "PEXPIRE h 900000");
  stage.settle();
  stage.checkpoint(n1);
  expect_format(stage, n1, 1);
  stage.kill(n1);
  stage.ask(n0, format_upgrade());
  stage.redis(n0, "HDEL h a");
  for (std::uint64_t writes = 1; writes <= 25; ++writes) {
    stage.start(n1);
    stage.cluster().disk(n1).die_in(writes);
    stage.run(second);
    stage.checkpoint(n0);  // and at each member
    stage.kill(n1);
  }
  stage.cluster().keep_alive(n1);
  stage.start(n1);
  stage.settle();
  expect_format(stage, n1, key_row_format);
  stage.expect_redis(n1, "HLEN h", std::int64_t{1});
}

void key_outgrows_its_row(Stage& stage) {
  const NodeIndex n0 = stage.node();
  for (const std::string& line :
       {std::string("HSET h a 1 b 2"), "HSET h a " + std::string(1024, 'x'),
        std::string("HDEL h a"), std::string("HSET h c 3")}) {
    stage.redis(n0, line);
    stage.checkpoint(n0);
  }
  stage.expect_redis(n0, "HLEN h", std::int64_t{2});
}

void renewed_behind_its_index_row(Stage& stage) {
  const NodeIndex n0 = stage.node();
  for (const char* line : {"SET k v PX 60000", "PEXPIRE k 3000", "PEXPIRE k 9000"}) {
    stage.redis(n0, line);
    stage.checkpoint(n0);
  }
  stage.run(5 * second);
  stage.redis(n0, "SET other v PX 1000");
  stage.checkpoint(n0);
  stage.expect_value(n0, "k", "v");
  stage.run(7 * second);
  expect_no_cells(stage, n0);
}

// The cursor of the clock that is ahead passes the index row long before its time.
void renewed_on_another_clock(Stage& stage) {
  const NodeIndex behind = stage.node();
  const NodeIndex ahead = stage.absent_node();
  stage.cluster().clock(ahead).skew_ms = 600'000;
  stage.start(ahead);
  stage.run(12 * second);
  for (const auto& [first, then] :
       {std::pair(behind, ahead), {ahead, behind}, {ahead, ahead}, {behind, behind}}) {
    stage.redis(first, "SET k v PX 5000");
    stage.run(second);
    stage.checkpoint(first);
    stage.redis(then, "PEXPIRE k 15000");
    for (int i = 0; i < 4; ++i) {
      stage.run(3 * second);
      stage.redis(first, "SET other v PX 100");
      stage.checkpoint(first);
    }
    stage.expect_value(first, "k", "v");
    stage.run(8 * second);
    expect_no_cells(stage, first);
  }
}

void rows_for_an_older_format(Stage& stage) {
  const NodeIndex n0 = stage.node([](replica::Config& config) { config.file_copy_bytes = 0; });
  stage.fill(n0, 20);
  cut_log(stage, n0);
  const NodeIndex n1 = stage.node(in_format_1);
  stage.settle();
  expect_format(stage, n1, 1);
  stage.expect_value(n1, "filler19", "x");
}

constexpr std::array of_formats{
    Scenario{"dies_during_format_upgrade",
             "a member that was down follows to format 4, wherever it crashes",
             dies_during_format_upgrade},
    Scenario{"key_outgrows_its_row", "a key changes between a key row and cell rows",
             key_outgrows_its_row},
    Scenario{"renewed_behind_its_index_row",
             "a key expires although expiry has passed its index row",
             renewed_behind_its_index_row},
    Scenario{"renewed_on_another_clock", "a renewed key expires in time on clocks that differ",
             renewed_on_another_clock},
    Scenario{"rows_for_an_older_format", "a member without format 4 gets rows instead of files",
             rows_for_an_older_format},
};

}  // namespace

std::span<const Scenario> scenarios_of_formats() { return of_formats; }

}  // namespace starling::sim
