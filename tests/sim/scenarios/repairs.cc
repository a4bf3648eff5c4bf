// An operator recovers data: by a repair from another member (R7.5), or by a restore (R8.3).
#include <array>
#include <string>

#include "crdt/varint.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/state_transfers.h"
#include "tests/sim/scenarios/strong_stage.h"
#include "tests/sim/world/feed_reader.h"
#include "wire/restore.h"

namespace starling::sim {
namespace {

void repair_from_named_member(Stage& stage) {
  add_nodes(stage, 3);
  stage.set(0, "k", "v");
  stage.settle();
  for (NodeIndex source = 1; source <= 2 && !stage.cluster().failed(); ++source) {
    const NodeIndex other = 3 - source;
    const std::uint64_t sent = stage.view(other).state_bytes_sent;
    expect_text(stage,
                stage.ask(0, {wire::CommandCode::repair, 0, "", {stage.cluster().name(source)}, 0}),
                "ok", "R7.5");
    stage.kill(source);
    stage.kill(0);
    stage.start(0);
    stage.run(5 * second);
    stage.start(source);
    stage.run(10 * second);
    stage.expect(stage.view(0).state_syncs == 1 && stage.view(other).state_bytes_sent == sent,
                 "R7.5", "the state has not come from the named member");
  }
}

void repair_source_forgotten(Stage& stage) {
  add_nodes(stage, 3);
  stage.set(0, "k", "v");
  stage.settle();
  const std::string source = std::to_string(stage.view(2).node);
  expect_text(stage, stage.ask(0, {wire::CommandCode::repair, 0, "", {"n2"}, 0}), "ok", "R7.5");
  stage.kill(2);
  stage.run(10 * second);
  expect_text(stage, stage.ask(1, {wire::CommandCode::forget, 0, "", {source}, 0}), "ok", "R8.2");
  stage.run(60 * second);
  stage.expect(stage.view(0).ready, "R7.5", "n0 waits for a forgotten member");
  expect_taken_over(stage, 0);
}

wire::Result ask_for_repair(Stage& stage, NodeIndex node) {
  return stage.ask(node, {wire::CommandCode::repair, 0, "", {}, 0});
}

void repair_while_state_is_needed(Stage& stage) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.isolate(n1);
  stage.set(n0, "k", "v");
  cut_log(stage, n0);
  stage.cluster().network.drop([](std::size_t, std::size_t, const wire::PeerMessage& message) {
    return std::holds_alternative<wire::StateRows>(message);
  });
  stage.heal();
  stage.run(5 * second);
  expect_text(stage, ask_for_repair(stage, n0), "n1 lacks writes that the log", "R7.5");
  drop_nothing(stage);
  stage.settle();
  expect_text(stage, ask_for_repair(stage, n0), "ok", "R7.5");
  stage.settle();
  expect_taken_over(stage, n0);
  stage.expect_value(n0, "k", "v");
}

void repair_keeps_log(Stage& stage) {
  const NodeIndex n0 = stage.node([](replica::Config& config) {
    forgetful(config);
    config.checkpoint_age = std::chrono::seconds(2);
  });
  const NodeIndex n1 = stage.node();
  stage.set(n0, "common", "v");
  stage.settle();
  drop_entries(stage, n0, n1);
  stage.set(n0, "k", "v");
  expect_text(stage, ask_for_repair(stage, n0), "ok", "R7.5");
  stage.kill(n1);
  stage.kill(n0);
  stage.start(n0);
  stage.run(10 * second);  // for a checkpoint, and the truncation behind it
  drop_nothing(stage);
  stage.start(n1);
  stage.settle();
  expect_taken_over(stage, n0);
  stage.expect_value(n1, "k", "v");
}

void repair_expires_cursors(Stage& stage) {
  const auto keeps_log = [](replica::Config& c) { c.feed_retention = std::chrono::hours(1); };
  stage.node(keeps_log);
  stage.node(keeps_log);
  stage.run(second);
  stage.set(0, "k", "v");
  stage.settle();
  FeedReader stays(stage.cluster());
  stays.check_copy(0);
  FeedReader moves = stays;
  moves.check_copy(1);
  ask_for_repair(stage, 0);
  stage.run(3 * second);
  for (int turn = 0; turn < 2; ++turn) {
    stays.check_copy(0);
    moves.check_copy(1);
  }
  stage.expect(stays.resets() == 1 && moves.resets() == 1, "R13.2",
               "a reader of the repaired node has not begun again exactly once");
}

void repair_outlives_power_cut(Stage& stage) {
  add_nodes(stage, 2, [](replica::Config& c) { c.feed_retention = std::chrono::hours(1); });
  stage.set(0, "k", "v");
  stage.settle();
  stage.run(2 * second);
  FeedReader reader(stage.cluster());
  reader.check_copy(1);
  stage.hold_syncs(0);
  stage.cluster().delay_checkpoints(0, 10 * second);  // a checkpoint would sync the log
  drop_entries(stage, 0, std::nullopt);
  ask_for_repair(stage, 0);
  stage.run(100 * ms);
  stage.expect(!stage.view(0).has_damaged_data, "sim", "the repair has not ended");
  stage.cut_power(0);
  stage.cluster().hold_syncs(0, false);
  stage.cluster().delay_checkpoints(0, 0);
  drop_nothing(stage);
  for (int start = 0; start < 2; ++start) {
    stage.start(0);
    stage.run(3 * second);
    reader.check_copy(1);
    stage.expect(reader.resets() == 1, "R13.2", "the reader has not begun again exactly once");
    stage.kill(0);
  }
  stage.start(0);
}

void corrupt_state_has_no_feed(Stage& stage) {
  add_nodes(stage, 2, [](replica::Config& c) { c.feed_retention = std::chrono::hours(1); });
  const auto changes = [&](const std::string& cursor, const char* count) {
    return stage.cluster().ask_at_once(0, {{"CRDT.CHANGES", cursor, "COUNT", count}}).at(0);
  };
  const auto now = [&] { return changes("NOW", "10").parts.at(0).text; };
  const std::string before = now();
  stage.set(0, "k", "v");
  stage.settle();
  stage.cluster().network.drop([](std::size_t, std::size_t, const wire::PeerMessage& message) {
    return std::holds_alternative<wire::StateRows>(message);
  });
  ask_for_repair(stage, 0);
  for (const auto& reply : {changes("ALL", "10"), changes(before, "10"), changes(now(), "0")}) {
    stage.expect(reply.text.starts_with("LOADING"), "R13.2", "a corrupt node serves the feed");
  }
  stage.expect(!changes(now(), "10").is_error(), "R13.2", "an empty page is refused");
  drop_nothing(stage);
  stage.run(7 * second);
  stage.expect(!changes("ALL", "10").is_error(), "R13.2", "a repaired node refuses the feed");
}

// The job of the source waits for a checkpoint, which stands for the check of a large state.
void state_job_outlasts_connection(Stage& stage) {
  add_nodes(stage, 2);
  stage.cluster().delay_checkpoints(1, 12 * second);
  stage.set(1, "k", "1");
  stage.settle();
  ask_for_repair(stage, 0);
  stage.run(second);
  stage.cluster().network.reset_connections(0);
  stage.set(1, "k", "2");
  stage.run(13 * second);
  stage.expect(stage.view(0).state_syncs == 1, "R7.1", "a reconnect has restarted the transfer");
  stage.cluster().delay_checkpoints(1, 0);
  stage.run(12 * second);
}

void restore_awaits_originals(Stage& stage) {
  add_nodes(stage, 3);
  stage.isolate(2);
  stage.set(2, "k", "only here");
  std::string cut;
  put_version_vector(cut, stage.view(2).applied);
  stage.kill(2);
  stage.run(7 * second);
  const auto restore = [&](std::int64_t flags) {
    return stage.ask(0, {wire::CommandCode::begin_restore, 0, "", {cut, ""}, flags});
  };
  expect_text(stage, restore(0), "n2 is unreachable", "R8.3");
  stage.expect(restore(wire::restore_forced) == wire::Result(std::int64_t{0}), "R8.3",
               "--force does not restore");
  stage.forget(0, 2);
  stage.expect(restore(0) == wire::Result(std::int64_t{0}), "R8.3",
               "a forgotten member holds up the restore");
}

constexpr std::array of_repairs{
    Scenario{"repair_from_named_member", "a repair copies the named member, also after a restart",
             repair_from_named_member},
    Scenario{"repair_source_forgotten", "a repair copies another member if its source is forgotten",
             repair_source_forgotten},
    Scenario{"repair_while_state_is_needed",
             "a repair is refused while another member has to copy the state",
             repair_while_state_is_needed},
    Scenario{"repair_keeps_log", "a node that awaits its repair keeps the entries that only it has",
             repair_keeps_log},
    Scenario{"repair_expires_cursors", "a repair expires a cursor, whichever member it has gone to",
             repair_expires_cursors},
    Scenario{"repair_outlives_power_cut", "a power cut just after a repair expires a cursor, too",
             repair_outlives_power_cut},
    Scenario{"corrupt_state_has_no_feed", "a node shows no keys in the feed until it is repaired",
             corrupt_state_has_no_feed},
    Scenario{"state_job_outlasts_connection", "a reconnect does not restart the job of a source",
             state_job_outlasts_connection},
    Scenario{"restore_awaits_originals",
             "a restore is refused while an absent member may have writes of the backup",
             restore_awaits_originals},
};

}  // namespace

std::span<const Scenario> scenarios_of_repairs() { return of_repairs; }

}  // namespace starling::sim
