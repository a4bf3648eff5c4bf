#include "tests/sim/scenarios/scenarios.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>
#include <vector>

#include "server/replica/state_machine/retry_answers.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

// ---------------------------------------------------------------- bugs that random seeds have
// found

// n2 cannot get the dependencies of n1's entry, and has no room to buffer the entry.
void pull_storm(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node([](replica::Config& config) { config.hold_bytes = 0; });
  stage.settle();
  const Origin first = stage.view(n0).origin;
  stage.cluster().network.drop([=](std::size_t, std::size_t to, const wire::PeerMessage& message) {
    const auto* push = std::get_if<wire::Push>(&message);
    return to == n2 && push != nullptr && push->run.origin == first;
  });
  stage.set(n0, "first", "1");
  stage.run(second);
  stage.set(n1, "second", "2");
  const std::uint64_t before = stage.messages();
  stage.run(10 * second);
  stage.expect(stage.messages() - before < 3'000, "liveness",
               "a pull whose answer cannot be applied is repeated for ever: " +
                   std::to_string(stage.messages() - before) + " messages in 10 s");
  stage.cluster().network.drop({});
  stage.settle();
}

// n0 answers no pull of n2, and its pushes do not arrive there. So n2 gets n0's entries from n1.
void silent_source(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  std::size_t in_vain = 0;
  stage.cluster().network.drop(
      [&, n0, n2](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
        in_vain += from == n2 && to == n0 && std::holds_alternative<wire::Pull>(message) ? 1 : 0;
        return from == n0 && to == n2 && std::holds_alternative<wire::Push>(message);
      });
  constexpr std::size_t writes = 20;
  for (std::size_t i = 0; i < writes; ++i) {
    stage.set(n0, "k", std::to_string(i));
    stage.run(second);
    stage.expect_value(n2, "k", std::to_string(i));
  }
  stage.expect(in_vain > 0 && in_vain <= 6, "R6.1",
               "n2 has " + std::to_string(writes) +
                   " entries to pull, n1 answers, and n0 is asked " + std::to_string(in_vain) +
                   " times, although it never answers");
  stage.cluster().network.drop({});
  stage.settle();
  stage.expect_value(n1, "k", std::to_string(writes - 1));
}

// The data that made a joining node ready was not on its disk at a power cut.
void joiner_loses_power(Stage& stage) {
  const NodeIndex n0 = stage.node();
  stage.set(n0, "old", "value");
  const NodeIndex n1 = stage.absent_node();
  stage.hold_syncs(n1);
  stage.start(n1);
  stage.settle();
  stage.expect_value(n1, "old", "value");
  stage.cut_power(n1);
  stage.isolate(n1);
  stage.start(n1);
  stage.expect_not_ready(n1);
  stage.heal();
  stage.settle();
  stage.expect_value(n1, "old", "value");
}

// One node has the missing entries in memory but is down. The other has truncated its log beyond
// them, no longer knows that, and still has later entries.
void joiner_below_floor(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  for (const std::size_t entries : {80, 80, 1}) {
    stage.fill(n0, entries);
    stage.run(3 * second);
    stage.checkpoint(n0);
    stage.checkpoint(n1);
    stage.run(3 * second);
  }
  stage.expect(stage.cluster().disk(n1).bounds().first > 1, "R5.7", "nothing was truncated");
  stage.hold_syncs(n0);
  stage.fill(n0, 1);  // n1 keeps these entries for n0, which could lose them
  stage.run(second);
  stage.kill(n0);
  stage.checkpoint(n1);
  stage.run(2 * second);
  stage.kill(n1);
  stage.start(n1);  // its log no longer tells which entries were truncated
  const NodeIndex n2 = stage.node([](replica::Config& config) { config.join = {"n1:7002"}; });
  stage.run(20 * second);
  stage.expect(stage.view(n2).ready, "R7.1",
               "n2 came too late for the logs of its peers and did not get their state");
  stage.expect_value(n2, "filler0", "x");
  stage.start(n0);
  stage.settle();
}

// A retry of reads and writes gets the old answers for the writes, but runs the reads again. They
// must not see keys that have expired since. About half of the keys are to be deleted by the other
// node, which cannot.
void retry_after_expiry(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  wire::Request request;
  request.op_id = OpId{1, 1};
  request.commands = {{wire::CommandCode::incr, 0, "n", {}, 1}};
  for (const char* key : {"a", "b", "c", "d", "e", "f"}) {
    (void)stage.redis(n0, std::string("SET ") + key + " v PX 1000");
    request.commands.push_back({wire::CommandCode::get, 0, key, {}, 0});
  }
  stage.isolate(n1);
  const auto first = ask(stage.cluster(), n0, request);
  stage.run(1'100 * ms);
  const auto again = ask(stage.cluster(), n0, request);
  std::vector<wire::Result> wanted(request.commands.size(), wire::Nil{});
  wanted.front() = std::int64_t{1};
  stage.expect(first && first->results.back() == wire::Result("v"), "spec",
               "a key is not there before its time is over");
  stage.expect(again && again->repeated && again->results == wanted, "spec",
               "a retry reads a key that has expired");
}

// After many requests of a session the node knows that the disk has none of its later ones. That
// holds only until the next checkpoint.
void retry_of_busy_session(Stage& stage) {
  const NodeIndex n0 = stage.node();
  stage.settle();
  wire::Request request;
  request.commands = {{wire::CommandCode::incr, 0, "n", {}, 1}};
  for (std::uint64_t sequence = 1; sequence <= 2 * replica::RetryAnswers::reads_before_scan;
       ++sequence) {
    request.op_id = OpId{1, sequence};
    (void)ask(stage.cluster(), n0, request);
  }
  stage.checkpoint(n0);
  const auto again = ask(stage.cluster(), n0, request);
  stage.expect(again && again->repeated, "spec", "a retry has a second effect");
}

// No node can delete expired keys while its disk is nearly full, or before it has caught up. Both
// nodes must wait without a busy loop.
void blocked_expiry(Stage& stage) {
  const NodeIndex n0 = stage.node();
  (void)stage.redis(n0, "SET k v PX 500");
  stage.cluster().disk(n0).set_full(true);
  const NodeIndex n1 = stage.absent_node();
  stage.isolate(n1);
  stage.start(n1);
  const std::uint64_t before = stage.cluster().ticks(n0) + stage.cluster().ticks(n1);
  stage.run(10 * second);
  const std::uint64_t ticks = stage.cluster().ticks(n0) + stage.cluster().ticks(n1) - before;
  stage.expect(
      ticks < 2'000, "liveness",
      "nodes that have nothing to do but wait woke up " + std::to_string(ticks) + " times in 10 s");
  stage.cluster().disk(n0).set_full(false);
}

// Data is old enough for a checkpoint while the previous one still runs. The node must wait, too.
void slow_checkpoint(Stage& stage) {
  const NodeIndex node = stage.node(
      [](replica::Config& config) { config.checkpoint_age = std::chrono::milliseconds(100); });
  stage.cluster().delay_checkpoints(node, 5 * second);
  stage.set(node, "k", "1");
  stage.run(second);
  stage.set(node, "k", "2");
  stage.run(10 * second);
  stage.expect(stage.view(node).checkpoints == 2, "liveness",
               "what was written during a checkpoint waits for ever for the next one");
}

// A disk that is nearly full has room for deletes only. The people who want room need them.
void room_for_deletes(Stage& stage) {
  const NodeIndex node = stage.node();
  for (const char* line : {"SET a 1", "SET b 1", "SET c 1", "SADD s x y", "SET e 1 PX 500"}) {
    (void)stage.redis(node, line);
  }
  stage.cluster().disk(node).set_low(true);
  for (const char* line : {"SET a 2", "SADD s z", "RENAME a z", "APPEND a 1"}) {
    const wire::Result result = stage.redis(node, line);
    const auto* error = std::get_if<wire::Error>(&result);
    stage.expect(error != nullptr && error->code == wire::ErrorCode::no_space, "R2.4",
                 std::string(line) + " is served although the disk is nearly full");
  }
  stage.expect_redis(node, "DEL a", std::int64_t{1});
  stage.expect_redis(node, "SREM s x", std::int64_t{1});
  stage.expect_redis(node, "EXPIRE b 1", std::int64_t{1});
  const std::uint64_t before = stage.view(node).expired_keys;
  stage.run(5 * second);
  stage.expect(stage.view(node).expired_keys >= before + 1, "R2.4",
               "expired keys stay on a disk that is nearly full");
  stage.expect_redis(node, "EXISTS a b e", std::int64_t{0});
  stage.cluster().disk(node).set_low(false);
}

// A long command is told to stop after its first part. It runs to its end without knowing, but none
// of its further writes may be kept.
void stopped_in_turns(Stage& stage) {
  stage.cluster().in_turns =
      InTurns{.long_cells = 2, .ops_per_part = 3, .longest_pause_us = 100 * ms};
  const NodeIndex node = stage.node();
  std::string line = "SADD basket";
  for (int i = 0; i < 20; ++i) {
    line += " item" + std::to_string(i);
  }
  wire::Request request;
  request.commands = {redis_command(line)};
  std::optional<wire::Response> answer;
  const std::uint64_t before = stage.view(node).log_position;
  (void)stage.cluster().request(node, request,
                                [&](const wire::Response& response) { answer = response; });
  while (stage.view(node).log_position == before && !answer) {
    stage.run(ms);
  }
  stage.cluster().disk(node).set_full(true);
  stage.run(10 * second);
  const auto* error = answer ? std::get_if<wire::Error>(&answer->results.front()) : nullptr;
  stage.expect(error != nullptr && error->code == wire::ErrorCode::no_space, "0008",
               "a command for which there is no space goes on in turns");
  stage.cluster().disk(node).set_full(false);
  // The first part had three ops: the header of the set and two elements.
  stage.expect_redis(node, "SCARD basket", std::int64_t{2});
}

// The kill once came first, so a delete that was stopped left the increments without their bases.
void stopped_delete(Stage& stage) {
  stage.cluster().in_turns =
      InTurns{.long_cells = 8, .ops_per_part = 4, .longest_pause_us = 100 * ms};
  const NodeIndex node = stage.node();
  for (int i = 0; i < 20; ++i) {
    (void)stage.redis(node, "HSET h f" + std::to_string(i) + " 1000");
    (void)stage.redis(node, "HINCRBY h f" + std::to_string(i) + " 1");
  }
  const std::uint64_t before = stage.view(node).log_position;
  const auto answer = stage.begin(node, "DEL h");
  while (stage.view(node).log_position == before && !*answer) {
    stage.run(ms);
  }
  stage.kill(node);
  stage.start(node);
  stage.expect_redis(node, "HVALS h", std::vector<std::string>(18, "1001"));
}

// ---------------------------------------------------------------- disks

// Each failed checkpoint may have filled the rest of the disk.
void rare_retries(Stage& stage) {
  const NodeIndex node = stage.node(
      [](replica::Config& config) { config.checkpoint_age = std::chrono::milliseconds(100); });
  stage.cluster().disk(node).leave_no_room_for_checkpoints(true);
  stage.set(node, "k", "1");
  stage.run(60 * second);
  const std::uint64_t failures = stage.view(node).checkpoint_failures;
  stage.expect(failures > 1 && failures < 10, "R5.2",
               std::to_string(failures) + " checkpoints failed within a minute");
  stage.cluster().disk(node).leave_no_room_for_checkpoints(false);
  stage.run(20 * second);
  stage.expect(stage.view(node).checkpoints > 0, "R5.2", "no checkpoint was tried again");
}

// n1 has applied everything and has synced nothing.
void volatile_ack(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.hold_syncs(n1);
  stage.fill(n0, 80);
  stage.run(3 * second);
  stage.checkpoint(n0);
  stage.fill(n0, 10);
  stage.run(3 * second);
  stage.cut_power(n1);
  stage.start(n1);
  stage.settle();
}

// n1 is away when n0 could truncate its log.
void eager_floor(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.kill(n1);
  stage.fill(n0, 80);
  stage.run(3 * second);
  stage.checkpoint(n0);
  stage.fill(n0, 10);
  stage.run(3 * second);
  stage.start(n1);
  stage.settle();
  stage.expect_value(n1, "filler0", "x");
}

// A checkpoint is ingested although the log was never synced.
void state_ahead(Stage& stage) {
  const NodeIndex n0 = stage.node();
  stage.hold_syncs(n0);
  stage.set(n0, "a", "1");
  stage.checkpoint(n0);
  stage.cut_power(n0);
  stage.start(n0);
  stage.expect_value(n0, "a", "1");
  stage.set(n0, "b", "2");
  stage.kill(n0);
  stage.start(n0);
  stage.expect_value(n0, "b", "2");
}

// The third row of a checkpoint cannot be written, once.
void torn_checkpoint(Stage& stage) {
  const NodeIndex n0 = stage.node();
  stage.fill(n0, 10);
  stage.cluster().disk(n0).cut_checkpoint_short(3);
  stage.checkpoint(n0);
  stage.kill(n0);
  stage.start(n0);
  for (int i = 0; i < 10; ++i) {
    stage.expect_value(n0, "filler" + std::to_string(i), "x");
  }
}

// The process dies at the moment at which its answer has left.
void early_reply(Stage& stage) {
  const NodeIndex n0 = stage.node();
  wire::Request request;
  request.commands = {{wire::CommandCode::set, 0, "a", {"1"}, 0}};
  stage.cluster().request(n0, request, [&](const wire::Response&) {
    stage.cluster().after(0, [&] { stage.kill(n0); });
  });
  stage.run(10 * ms);
  stage.start(n0);
  stage.expect_value(n0, "a", "1");
}

// With --sync always, the machine loses power at the moment at which the answer has left.
void always_means_always(Stage& stage) {
  const NodeIndex n0 =
      stage.node([](replica::Config& config) { config.sync = replica::SyncMode::always; });
  stage.set(n0, "a", "1");
  stage.cut_power(n0);
  stage.start(n0);
  stage.expect_value(n0, "a", "1");
}

// n0 writes after its backup was taken, and n1 has these writes. The clock of n0 also goes back, so
// both later starts take the same epoch: the one after the epoch in the backup.
void restored_backup(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.cluster().clock(n0).skew_ms = -60'000;
  auto backup = stage.cluster().disk(n0).backup();
  stage.kill(n0);
  stage.start(n0);
  stage.set(n0, "a", "after the backup");
  stage.settle();
  stage.kill(n0);
  stage.cluster().restore(n0, std::move(backup));
  stage.start(n0);
  stage.set(n0, "b", "after the restore");
  stage.settle();
  stage.expect_value(n0, "a", "after the backup");
  stage.expect_value(n1, "b", "after the restore");
}

// n1 also runs on a copy of its directory. Both processes reach n0 but not each other. Each writes
// after it has seen the other, so each has entries that depend on a later and on an earlier origin
// of the same node. Then two more nodes join and get all entries at once. One of them has no hold
// buffer.
void copied_directory(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.set(n1, "a", "before");
  stage.settle();
  const NodeIndex copy = stage.absent_copy(n1);
  stage.start(copy);
  for (const char* round : {"1", "2", "3"}) {
    stage.run(3 * second);
    stage.set(n1, "of n1", round);
    stage.run(3 * second);
    stage.set(copy, "of its copy", round);
  }
  const auto reasons = stage.view(n0).degraded_reasons();
  stage.expect(contains_reason(reasons, "identity"), "R1.2",
               "two processes have the identity of n1, and n0 does not say so");
  const NodeIndex late = stage.node();
  const NodeIndex narrow = stage.node([](replica::Config& config) { config.hold_bytes = 0; });
  stage.run(30 * second);
  for (const NodeIndex node : {n0, n1, copy, late, narrow}) {
    stage.expect_value(node, "of n1", "3");
    stage.expect_value(node, "of its copy", "3");
  }
}

// ---------------------------------------------------------------- joining, clocks, values

// n1 starts before it can reach the member that it joins.
void early_joiner(Stage& stage) {
  const NodeIndex n0 = stage.node();
  stage.set(n0, "a", "1");
  const NodeIndex n1 = stage.absent_node();
  stage.isolate(n1);
  stage.start(n1);
  stage.expect_not_ready(n1);
  stage.heal();
  stage.settle();
  stage.expect_value(n1, "a", "1");
}

// The clock of n1 is an hour ahead.
void clock_ahead(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.cluster().clock(n1).skew_ms = 3'600'000;
  stage.set(n1, "a", "from the future");
  stage.settle();
  stage.set(n0, "a", "seen it");
  stage.settle();
  stage.expect_value(n1, "a", "seen it");
}

// n0 gets a remove from a node that had seen the element, before it gets the element.
void removed_stays_removed(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  using enum wire::CommandCode;
  (void)stage.ask(n0, {set_add, 0, "basket", {"milk", "bread"}, 0});
  stage.settle();
  (void)stage.ask(n1, {set_remove, 0, "basket", {"milk"}, 0});
  stage.settle();
  const auto left = stage.ask(n0, {set_members, 0, "basket", {}, 0});
  stage.expect(left == wire::Result(std::vector<std::string>{"bread"}), "I2",
               "the basket holds something else than bread");
}

constexpr std::array of_faults = {
    Scenario{"pull_storm", "a pull whose answer was useless is not repeated at once", pull_storm},
    Scenario{"silent_source",
             "a peer that answers no pulls is only probed while another one answers",
             silent_source},
    Scenario{"joiner_loses_power", "a new node is a member only once its data survives a power cut",
             joiner_loses_power},
    Scenario{"joiner_below_floor", "a node that needs truncated entries gets the state",
             joiner_below_floor},
    Scenario{"retry_after_expiry", "a retried request does not read expired keys",
             retry_after_expiry},
    Scenario{"retry_of_busy_session", "a retry finds its answer in the latest checkpoint",
             retry_of_busy_session},
    Scenario{"blocked_expiry",
             "a node that cannot delete expired keys tries again later, not at once",
             blocked_expiry},
    Scenario{"room_for_deletes", "a node whose disk is nearly full still serves deletes",
             room_for_deletes},
    Scenario{"stopped_in_turns", "a long command that was stopped writes nothing more",
             stopped_in_turns},
    Scenario{"stopped_delete",
             "a long delete that was stopped leaves no increments without their base",
             stopped_delete},
    Scenario{"rare_retries", "a checkpoint that fails again and again is tried ever more rarely",
             rare_retries},
    Scenario{"volatile_ack", "an Ack calls durable only the entries that are on a disk",
             volatile_ack},
    Scenario{"eager_floor", "the log keeps entries for unreachable members", eager_floor},
    Scenario{"state_ahead", "a checkpoint waits until its log is synced", state_ahead},
    Scenario{"torn_checkpoint", "a checkpoint that is cut short has no effect", torn_checkpoint},
    Scenario{"early_reply", "an acknowledged write is in the log", early_reply},
    Scenario{"always_means_always", "--sync always: an acknowledged write survives a power cut",
             always_means_always},
    Scenario{"restored_backup", "a node on an old copy of its directory uses no dot twice",
             restored_backup},
    Scenario{"copied_directory",
             "two processes on copies of one directory are reported, and converge",
             copied_directory},
    Scenario{"removed_stays_removed", "a removed value stays removed", removed_stays_removed},
    Scenario{"slow_checkpoint", "a node sleeps while it waits for a checkpoint", slow_checkpoint},
    Scenario{"early_joiner", "a new node serves no client before it has caught up", early_joiner},
    Scenario{"clock_ahead",
             "a clock that is far ahead pulls no other clock along, and causality still wins",
             clock_ahead},
};

}  // namespace

std::span<const Scenario> scenarios() {
  static const std::vector<Scenario> all = [] {
    std::vector<Scenario> list(of_faults.begin(), of_faults.end());
    std::ranges::copy(scenarios_of_origins(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_operators(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_tombstones(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_states(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_copies(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_admission(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_repairs(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_formats(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_slow_links(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_catching_up(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_fitness(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_preloads(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_waiting(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_keys(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_conflicts(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_documents(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_expiry(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_clocks(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_busy_nodes(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_voters(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_strong_requests(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_strong_waits(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_strong_members(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_shards(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_splits(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_evictions(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_feeds(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_zones(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_leaders(), std::back_inserter(list));
    std::ranges::copy(scenarios_of_semantics(), std::back_inserter(list));
    return list;
  }();
  return all;
}

ScenarioResult run_scenario(const Scenario& scenario, bool keep_trace) {
  Stage stage(keep_trace);
  if (scenario.row != nullptr) {
    play_row(stage, *scenario.row);
  } else {
    scenario.play(stage);
  }
  return {stage.cluster().judge().violation(), stage.cluster().trace().lines()};
}

}  // namespace starling::sim
