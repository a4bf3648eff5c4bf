// A reader of the change feed goes from node to node (R13).
#include <array>
#include <map>
#include <string>
#include <vector>

#include "client/kvctl/feed/mirror/echoes.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/world/feed_reader.h"

namespace starling::sim {
namespace {

// The reader has the keys of n0, and waits at the end of its feed.
FeedReader begin_reading(Stage& stage, std::size_t nodes, const Stage::Change& change = {}) {
  for (std::size_t i = 0; i < nodes; ++i) {
    stage.node(change);
    stage.run(second);
  }
  stage.set(0, "first", "1");
  stage.settle();
  FeedReader reader(stage.cluster());
  (void)reader.poll(0);
  return reader;
}

void expect_resets(Stage& stage, const FeedReader& reader, std::size_t resets) {
  stage.expect(reader.resets() == resets, "R13.2",
               "the reader has begun again " + std::to_string(reader.resets()) + " times, not " +
                   std::to_string(resets));
}

void loser_arrives_last(Stage& stage) {
  FeedReader reader = begin_reading(stage, 2);
  stage.isolate(1);
  stage.set(1, "k", "loser");
  stage.run(second);
  stage.set(0, "k", "winner");
  (void)reader.poll(0);
  stage.heal();
  stage.settle();
  reader.check_copy(0);
}

void pages_of_two_nodes(Stage& stage) {
  FeedReader reader = begin_reading(stage, 2);
  stage.isolate(1);
  (void)stage.redis(0, "MSET a 1 b 2 c 3");
  (void)stage.redis(1, "HSET h x 1 y 2");
  stage.heal();
  stage.settle();
  for (std::size_t page = 0; page < 4; ++page) {
    (void)reader.poll(page % 2, 1);
  }
  reader.check_copy(0);
  expect_resets(stage, reader, 0);
}

void reader_meets_state_transfer(Stage& stage) {
  FeedReader reader =
      begin_reading(stage, 2, [](replica::Config& config) { config.log_budget_bytes = 1; });
  stage.kill(1);
  stage.fill(0, 20);
  stage.checkpoint(0);
  stage.run(3 * second);
  stage.start(1);
  stage.settle();
  stage.expect(stage.view(1).state_syncs == 1, "sim", "n1 has needed no state transfer");
  stage.set(1, "later", "1");
  reader.check_copy(1);
  expect_resets(stage, reader, 1);
}

void group_revives_stream(Stage& stage) {
  FeedReader reader = begin_reading(stage, 2);
  (void)stage.redis(0, "XADD jobs 1-1 job one");
  stage.settle();
  stage.isolate(1);
  (void)stage.redis(1, "XGROUP CREATE jobs workers 0");
  (void)stage.redis(0, "DEL jobs");
  reader.check_copy(0);
  stage.heal();
  stage.settle();
  stage.expect_redis(0, "EXISTS jobs", wire::Result(std::int64_t{1}));
  reader.check_copy(0);
}

void reader_saw_lost_write(Stage& stage) {
  FeedReader reader = begin_reading(stage, 2);
  stage.set(0, "k", "kept");
  stage.settle();
  stage.isolate(0);
  stage.run(10 * second);
  stage.hold_syncs(0);
  stage.set(0, "k", "lost");
  (void)reader.poll(0, 1);  // the first write, with the value of the second
  stage.cut_power(0);
  stage.cluster().hold_syncs(0, false);
  stage.heal();
  stage.start(0);
  stage.run(20 * second);
  stage.expect_value(1, "k", "kept");
  reader.check_copy(1);
  expect_resets(stage, reader, 1);
}

// No entry of the process survives, so no seal covers it.
void reader_saw_lost_process(Stage& stage) {
  FeedReader reader = begin_reading(stage, 2);
  stage.isolate(0);
  stage.kill(0);
  stage.start(0);
  stage.run(10 * second);
  stage.hold_syncs(0);
  stage.set(0, "k", "lost");
  (void)reader.poll(0);
  stage.cut_power(0);
  stage.cluster().hold_syncs(0, false);
  stage.heal();
  stage.start(0);
  stage.run(20 * second);
  for (const NodeIndex node : {0, 1}) {
    FeedReader same = reader;
    same.check_copy(node);
    expect_resets(stage, same, 1);
  }
}

void reader_saw_lost_salvage(Stage& stage) {
  FeedReader reader = begin_reading(stage, 4);
  stage.isolate(3);
  stage.set(3, "k", "lost");
  stage.run(10 * second);
  stage.forget(0, 3);
  stage.heal();
  stage.run(10 * second);
  stage.isolate(1);
  stage.salvage(3, 1);
  (void)reader.poll(1);
  stage.kill(1);
  stage.kill(3);
  stage.run(10 * second);
  stage.forget(0, 1);
  stage.run(10 * second);
  reader.check_copy(0);
  expect_resets(stage, reader, 1);
}

void reader_passes_restarts(Stage& stage) {
  FeedReader reader = begin_reading(
      stage, 2, [](replica::Config& config) { config.feed_retention = std::chrono::hours(1); });
  for (const NodeIndex node : {0U, 1U, 0U}) {
    (void)stage.redis(node, "INCR n");
    (void)stage.redis(node, "DEL n");
    stage.set(node, "at" + std::to_string(stage.cluster().now_us()), "1");
    stage.checkpoint(node);
    stage.run(70 * second);
    stage.kill(node);
    stage.start(node);
    stage.run(20 * second);
  }
  stage.expect(stage.view(1).applied.seals().size() == 2, "sim", "the origins are not sealed");
  reader.check_copy(1);
  expect_resets(stage, reader, 0);
}

void retention_ends(Stage& stage) {
  FeedReader early = begin_reading(
      stage, 1, [](replica::Config& config) { config.feed_retention = std::chrono::minutes(2); });
  FeedReader late = early;
  stage.fill(0, 3);
  stage.checkpoint(0);
  stage.run(110 * second);
  early.check_copy(0);
  expect_resets(stage, early, 0);
  stage.run(20 * second);
  late.check_copy(0);
  expect_resets(stage, late, 1);
}

// The edge is a map, and the cluster is its hub.
void upload_arrives_late(Stage& stage) {
  FeedReader hub = begin_reading(stage, 2);
  cli::Echoes echoes;
  std::map<std::string, std::string> edge;
  const auto upload = [&](const std::string& key) {
    stage.set(0, key, edge[key]);
    echoes.expect({.key = key, .type = "string", .value = edge[key]});
  };
  const auto follow_hub = [&] {
    stage.settle();
    std::vector<KeyChange> changes;
    for (const resp::Reply& change : hub.poll(0)) {
      changes.push_back({.key = change.parts[1].text,
                         .type = change.parts[2].text,
                         .value = change.parts[4].text});
    }
    echoes.remove_from(changes);
    std::ranges::for_each(changes, upload, &KeyChange::key);
    return changes.size();
  };
  edge["x"] = "new";
  upload("x");
  stage.expect(follow_hub() == 0, "R13.6", "the mirror takes its own write for another one");
  stage.set(1, "x", "old");  // of a request that the mirror has given up
  (void)follow_hub();
  stage.settle();
  stage.expect_value(1, "x", "new");
}

constexpr std::array of_feeds{
    Scenario{"loser_arrives_last", "the feed tells the winner when a losing write arrives last",
             loser_arrives_last},
    Scenario{"pages_of_two_nodes", "pages of nodes whose logs have other orders miss no change",
             pages_of_two_nodes},
    Scenario{"reader_meets_state_transfer", "a cursor from before a state transfer expires",
             reader_meets_state_transfer},
    Scenario{"group_revives_stream", "the feed tells of a deleted stream that a new group keeps",
             group_revives_stream},
    Scenario{"reader_saw_lost_write",
             "a cursor expires if a power cut destroys a value it has seen", reader_saw_lost_write},
    Scenario{"reader_saw_lost_process",
             "a cursor expires if a power cut destroys all writes of a process",
             reader_saw_lost_process},
    Scenario{"reader_saw_lost_salvage",
             "a cursor expires if the only member with salvaged writes is lost",
             reader_saw_lost_salvage},
    Scenario{"reader_passes_restarts", "a cursor continues through restarts and seals",
             reader_passes_restarts},
    Scenario{"retention_ends", "the log is kept for --feed-retention, and no longer",
             retention_ends},
    Scenario{"upload_arrives_late", "a mirror undoes an old upload that arrives after a newer one",
             upload_arrives_late},
};

}  // namespace

std::span<const Scenario> scenarios_of_feeds() { return of_feeds; }

}  // namespace starling::sim
