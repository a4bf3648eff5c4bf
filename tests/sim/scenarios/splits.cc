// Each way in which a split could lose a write (I10). Unless a scenario says otherwise, n0 and n1
// stay in s1, and n2 moves to s2.
#include <array>
#include <memory>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/shard_stage.h"

namespace starling::sim {
namespace {

void expect_split_result(Stage& stage, const char* moved_value) {
  finish_split(stage, {0, 1, 2});
  expect_owned(stage, 1, kept_key, "old");
  expect_owned(stage, 2, moved_key, moved_value);
  for (const NodeIndex node : {0, 1, 2}) {
    stage.expect_redis(node, "DBSIZE", std::int64_t{1});
  }
}

void expect_split_waits(Stage& stage, NodeIndex node, const std::string& part) {
  const auto split = stage.view(node).shard->split;
  stage.expect(split && split->waits_for.contains(part), "R11.6",
               "the split does not wait although " + part);
}

// ---------------------------------------------------------------- collect and spread

void split_without_member(Stage& stage) {
  whole_shard(stage, 3);
  stage.isolate(1);
  plan_split(stage, 0, {2});
  stage.run(20 * second);
  stage.set(1, moved_key, "late");
  expect_split_waits(stage, 0, "n1 is unreachable");
  expect_owned(stage, 0, kept_key, "old");
  expect_owned(stage, 2, moved_key, "old");
  expect_split_result(stage, "late");
}

// n2 waits for the state of n0 when their halves part, and n3 moves with it.
void repair_in_split(Stage& stage) {
  whole_shard(stage, 4);
  stage.cluster().network.drop([](std::size_t from, std::size_t, const auto& message) {
    return from == 0 && std::holds_alternative<wire::StateRows>(message);
  });
  stage.isolate(1);
  plan_split(stage, 0, {2, 3});
  stage.run(second);
  expect_text(stage, stage.ask(2, {wire::CommandCode::repair, 0, "", {"n0"}, 0}), "ok", "R7.5");
  stage.heal();
  stage.run(90 * second);
  stage.expect(stage.view(2).ready, "R7.5", "n2 waits for a member of the other half");
  finish_split(stage, {0, 1, 2, 3});
  expect_owned(stage, 2, moved_key, "old");
}

void write_behind_confirmation(Stage& stage) {
  whole_shard(stage, 3);
  drop_entries(stage, 1, std::nullopt);
  stage.set(1, moved_key, "late");
  plan_split(stage, 0, {2});
  stage.run(3 * second);
  expect_split_result(stage, "late");
}

void new_half_lags(Stage& stage) {
  whole_shard(stage, 3);
  drop_entries(stage, std::nullopt, 2);
  stage.set(0, moved_key, "late");
  plan_split(stage, 2, {2});
  stage.run(3 * second);
  expect_split_result(stage, "late");
}

void power_cut_in_split(Stage& stage) {
  whole_shard(stage, 3);
  stage.hold_syncs(2);
  stage.set(0, moved_key, "late");
  plan_split(stage, 0, {2});
  stage.run(second);
  stage.cut_power(2);
  stage.cluster().hold_syncs(2, false);
  stage.start(2);
  expect_split_result(stage, "late");
}

// The write of n3 reaches only n1, after n1 has confirmed the plan.
void forgotten_in_split(Stage& stage) {
  whole_shard(stage, 4);
  stage.cluster().network.drop([](std::size_t from, std::size_t to, const auto& message) {
    return std::holds_alternative<wire::Push>(message) &&
           (to == 3 || from == 1 || (from == 3 && to != 1));
  });
  plan_split(stage, 0, {2});
  stage.run(second);
  stage.hold_syncs(1);
  stage.set(3, moved_key, "late");
  stage.run(100 * ms);
  stage.kill(3);
  stage.run(second);
  stage.forget(0, 3);
  stage.run(4 * second);
  stage.cluster().hold_syncs(1, false);
  expect_split_result(stage, "late");
}

void long_write_in_split(Stage& stage) {
  stage.cluster().in_turns =
      InTurns{.long_cells = 20, .longest_pause_us = 200 * ms, .is_steady = true};
  whole_shard(stage, 3);
  for (int i = 0; i < 30; ++i) {
    (void)stage.redis(0, "SADD {a}set " + std::to_string(i));
  }
  const LaterAnswer stored = stage.begin(0, "SUNIONSTORE {a}copy {a}set");
  plan_split(stage, 2, {2});
  stage.run(100 * ms);
  stage.expect(!*stored, "sim", "the command has ended: this scenario proves nothing");
  finish_split(stage, {0, 1, 2});
  expect_answer(stage, stored, "30", "I10");
  expect_text(stage, stage.redis(2, "SCARD {a}copy"), "30", "I10");
}

// The voters are n0 to n2, and n3 moves. The batch is proposed before the plan.
void batch_in_split(Stage& stage) {
  whole_shard(stage, 4);
  const NodeIndex leader = strong_cluster(stage, 4);
  expect_text(stage, stage.ask(0, split_command({2})), "voters must stay", "R11.8");
  stage.cluster().network.drop([](std::size_t, std::size_t, const auto& message) {
    return std::holds_alternative<wire::Strong>(message);
  });
  const LaterAnswer answer = stage.begin(leader, "INCRBY s:{a} 77");
  stage.run(5 * ms);
  plan_split(stage, 3, {3});
  expect_text(stage, stage.redis(3, "GET s:{a}"), "TRYAGAIN", "R11.8");
  stage.run(300 * ms);
  finish_split(stage, {0, 1, 2, 3});
  expect_answer(stage, answer, "77", "I10");
  stage.run(second);
  expect_owned(stage, 3, "s:{a}", "77");
  stage.expect_redis(0, "DBSIZE", std::int64_t{1});
}

// ---------------------------------------------------------------- members

void dead_half(Stage& stage) {
  whole_shard(stage, 3,
              [](replica::Config& config) { config.away_limit = std::chrono::seconds(5); });
  stage.isolate(2);
  plan_split(stage, 0, {2});
  stage.kill(2);
  stage.run(30 * second);
  expect_split_waits(stage, 0, "n2 is unreachable");
  expect_text(stage, stage.ask(0, {wire::CommandCode::forget, 0, "", {"n2"}, 1}),
              "no member for shard s2", "R11.5");
  const NodeIndex next = shard_node(stage);
  stage.run(2 * second);
  expect_text(stage, stage.ask(next, shard_command({"assign", "s2"})), "ok", "R11.5");
  stage.run(second);
  stage.forget(0, 2);
  finish_split(stage, {0, 1, next});
  expect_owned(stage, next, moved_key, "old");
}

// n3 joins through n1, which lacks the plan, and so takes a write.
void unassigned_member(Stage& stage) {
  whole_shard(stage, 3);
  const NodeIndex late =
      stage.absent_node([](replica::Config& config) { config.join = {"n1:7002"}; });
  stage.cluster().network.split({1, late});
  plan_split(stage, 0, {2});
  stage.start(late);
  stage.run(2 * second);
  stage.set(late, moved_key, "late");
  stage.heal();
  stage.run(10 * second);
  stage.expect_not_ready(late);
  expect_split_waits(stage, 0, "n3 belongs to no half");
  expect_text(stage, stage.ask(late, shard_command({"assign", "s1"})), "ok", "R11.5");
  expect_split_result(stage, "late");
  expect_owned(stage, late, kept_key, "old");
}

// n3 is another shard.
void concurrent_plans(Stage& stage) {
  found_shard(stage, "s1", "1000-16383");
  shard_node(stage);
  shard_node(stage);
  found_shard(stage, "s0", "0-999");
  stage.set(0, kept_key, "old");
  drop_entries(stage, std::nullopt, std::nullopt);
  plan_split(stage, 1, {1}, "12000-16383");
  stage.set(1, moved_key, "by the loser");
  stage.run(10 * ms);
  plan_split(stage, 2, {2});
  stage.run(3 * second);
  expect_split_result(stage, "by the loser");
  expect_text(stage, stage.redis(3, "GET {a}"), "MOVED 15495 n2:6379", "R11.3");
}

// n2 and n3 move. Later n3 runs on a copy of its directory from before the plan.
void restored_before_the_plan(Stage& stage) {
  whole_shard(stage, 4);
  stage.run(2 * second);
  auto copy = stage.cluster().disk(3).backup();
  plan_split(stage, 0, {2, 3});
  finish_split(stage, {0, 1, 2, 3});
  stage.kill(3);
  stage.cluster().restore(3, std::move(copy));
  stage.isolate(3);
  stage.start(3);
  stage.expect_redis(3, "MSET {a} late {b} late", wire::Ok{});
  stage.heal();
  stage.run(10 * second);
  expect_owned(stage, 2, moved_key, "old");
  expect_problem(stage, 3, "split without it", "R11.2");
  expect_text(stage, stage.ask(2, {wire::CommandCode::forget, 0, "", {"n3"}, 1}), "ok", "R8.2");
  stage.run(2 * second);
  for (const NodeIndex node : {0, 2}) {
    stage.salvage(3, node);
    stage.run(second);
    expect_owned(stage, node, node == 0 ? kept_key : moved_key, "late");
    stage.expect_redis(node, "DBSIZE", std::int64_t{1});
  }
}

// ---------------------------------------------------------------- part, seal and sweep

// The others see neither that n0 has the plan, nor any new claim.
bool hides_parting(std::size_t from, const wire::PeerMessage& message) {
  return std::holds_alternative<wire::Guest>(message) ||
         (from == 0 && std::holds_alternative<wire::Heartbeat>(message));
}

void part_at_first_node(Stage& stage) {
  whole_shard(stage, 3);
  stage.cluster().network.drop([](std::size_t from, std::size_t, const auto& message) {
    return hides_parting(from, message);
  });
  plan_split(stage, 2, {2});
  stage.run(3 * second);
  stage.expect(stage.view(0).shard->claim.epoch() == 2, "sim", "n0 has not parted");
}

void relayed_part(Stage& stage) {
  part_at_first_node(stage);
  stage.expect(stage.view(2).shard->claim.name == "s2", "I11",
               "an entry after `part` has reached the other half");
  expect_split_result(stage, "old");
}

void other_half_silent(Stage& stage) {
  part_at_first_node(stage);
  stage.isolate(2);
  drop_nothing(stage);
  stage.run(40 * second);
  stage.expect_redis(0, "DBSIZE", std::int64_t{2});
  expect_split_result(stage, "old");
}

void member_behind_part(Stage& stage) {
  whole_shard(stage, 3);
  stage.cluster().network.drop([&](std::size_t from, std::size_t, const auto& message) {
    stage.expect(!std::holds_alternative<wire::Closed>(message), "I11",
                 "a member that has not parted is asked for a promise");
    return hides_parting(from, message) ||
           (from == 0 && std::holds_alternative<wire::Push>(message));
  });
  plan_split(stage, 2, {2});
  stage.run(20 * second);
  stage.expect(stage.view(0).shard->claim.epoch() == 2 && stage.view(1).shard->claim.epoch() == 1,
               "sim", "n0 has not parted alone");
  expect_split_result(stage, "old");
}

// A large message is still on the member link when its sender parts. Talk checks the order.
void message_behind_part(Stage& stage) {
  whole_shard(stage, 3);
  Cluster& cluster = stage.cluster();
  cluster.replica(1).channels().listen("news");
  cluster.network.weather.bytes_per_second = 100'000;
  cluster.network.drop([](std::size_t from, std::size_t to, const auto& message) {
    return to == 1 && (hides_parting(from, message) ||
                       (from == 0 && std::holds_alternative<wire::Push>(message)));
  });
  plan_split(stage, 2, {2});
  stage.run(100 * ms);
  cluster.replica(2).channels().publish("news", "9999 1 " + std::string(400'000, 'x'), false);
  stage.run(3 * second);
  stage.expect(stage.view(2).shard->claim.epoch() == 2 && stage.view(1).shard->claim.epoch() == 1,
               "sim", "n2 has not parted before n1");
  cluster.replica(2).channels().publish("news", "9999 2", false);
  stage.run(2 * second);
  stage.expect(cluster.talk().last_heard(1, 9999, "news") == 2, "R11.6",
               "the message of the other half has not arrived");
  expect_split_result(stage, "old");
}

void power_cut_after_part(Stage& stage) {
  whole_shard(stage, 3);
  stage.isolate(1);
  plan_split(stage, 0, {2});
  stage.run(second);
  stage.hold_syncs(0);
  stage.heal();
  stage.run(2 * second);
  const shard::ShardId told = stage.view(0).shard->claim.id;
  stage.cut_power(0);
  stage.cluster().hold_syncs(0, false);
  stage.start(0);
  stage.expect(stage.view(0).shard->claim.id == told, "R11.2",
               "n0 has published a claim, and lost it");
  expect_split_result(stage, "old");
}

// A hash with many counters takes several entries. A later member replays all claims.
void sweep_of_many_keys(Stage& stage) {
  whole_shard(stage, 3);
  for (int i = 0; i < 1200; ++i) {
    (void)stage.begin(0, "HINCRBY {a}hash " + std::to_string(i) + " 1");
    (void)stage.begin(0, "INCR {a}" + std::to_string(i));
    stage.run(ms);
  }
  stage.checkpoint(0);
  plan_split(stage, 0, {2});
  finish_split(stage, {0, 1, 2});
  const NodeIndex late =
      shard_node(stage, [](replica::Config& config) { config.join = {"n2:7002"}; });
  stage.run(5 * second);
  stage.expect_redis(1, "DBSIZE", std::int64_t{1});
  stage.expect_redis(late, "DBSIZE", std::int64_t{1202});
  stage.expect_redis(late, "HLEN {a}hash", std::int64_t{1200});
}

constexpr std::array of_splits = {
    Scenario{"split_without_member", "a split waits for a partitioned member, and names it",
             split_without_member},
    Scenario{"repair_in_split", "a repair ends although its source goes to the other half",
             repair_in_split},
    Scenario{"write_behind_confirmation",
             "a split waits for the writes that a member had before the plan",
             write_behind_confirmation},
    Scenario{"new_half_lags", "the halves part only when the new one has all earlier writes",
             new_half_lags},
    Scenario{"power_cut_in_split",
             "a power cut takes neither the plan nor earlier writes from the new half",
             power_cut_in_split},
    Scenario{"forgotten_in_split", "the last write of a forgotten member reaches the new half",
             forgotten_in_split},
    Scenario{"long_write_in_split", "the plan waits for a long command that writes keys which move",
             long_write_in_split},
    Scenario{"batch_in_split",
             "a batch from before the plan reaches the new half, which gets voters of its own",
             batch_in_split},
    Scenario{"dead_half", "the last member of a half is not forgotten, but replaced", dead_half},
    Scenario{"unassigned_member", "a member without a half serves nothing, and delays the parting",
             unassigned_member},
    Scenario{"concurrent_plans", "of two plans the later wins, also at other shards",
             concurrent_plans},
    Scenario{"restored_before_the_plan",
             "both halves refuse an old directory, and sweep again after its salvage",
             restored_before_the_plan},
    Scenario{"relayed_part", "every member that applies part leaves the other half", relayed_part},
    Scenario{"other_half_silent",
             "a half keeps the foreign keys until the other one confirms its parting",
             other_half_silent},
    Scenario{"member_behind_part",
             "a member that lacks part carries no facts or promises to the other half",
             member_behind_part},
    Scenario{"message_behind_part", "published messages keep their order when the halves part",
             message_behind_part},
    Scenario{"power_cut_after_part", "a published claim survives a power cut",
             power_cut_after_part},
    Scenario{"sweep_of_many_keys", "the sweep deletes many keys and large ones",
             sweep_of_many_keys},
};

}  // namespace

std::span<const Scenario> scenarios_of_splits() { return of_splits; }

}  // namespace starling::sim
