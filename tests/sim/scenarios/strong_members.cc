// Rules, voters and their disks (R10.6 to R10.8).
#include <array>

#include "server/raft/codec.h"
#include "server/replica/state_machine/record.h"
#include "server/replica/state_machine/strong_state.h"
#include "server/replica/strong/voter_log.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/strong_stage.h"

namespace starling::sim {
namespace {

Dot instance_at(Stage& stage, NodeIndex node) {
  return stage.cluster().replica(node).strong_state().settings()->instance;
}

void rule_waits_for_writes(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4);
  const NodeIndex late = 3;
  drop_entries(stage, late, std::nullopt);
  stage.expect_redis(late, "SET lock:a late NX", wire::Ok{});
  stage.ask(leader, rule_command("add", "lock:"));
  stage.run(3 * second);
  expect_text(stage, stage.redis(leader, "SET lock:a leader NX"), "TRYAGAIN", "R10.6");
  drop_nothing(stage);
  leader_of(stage);
  stage.expect_redis(leader, "SET lock:a leader NX", wire::Nil{});
  stage.ask(late, rule_command("remove", "lock:"));
  stage.isolate(late);
  stage.expect_redis(late, "GET lock:a", std::string("late"));
  stage.run(6 * second);
  expect_text(stage, stage.ask(leader, rule_command("add", "lock:")), "n3 is unreachable", "R10.6");
}

void two_first_voter_lists(Stage& stage) {
  add_nodes(stage, 2);
  drop_entries(stage, std::nullopt, std::nullopt);
  for (NodeIndex node = 0; node < 2; ++node) {
    stage.ask(node, voters_command(stage.cluster(), {node}));
    stage.ask(node, rule_command("add", "s:"));
  }
  stage.run(2 * second);
  expect_text(stage, stage.redis(0, "INCR s:id"), "error", "R10.6");
  expect_text(stage, stage.redis(1, "INCR s:id"), "error", "R10.6");
  drop_nothing(stage);
  stage.run(5 * second);
  stage.expect_redis(0, "INCR s:id", std::int64_t{1});
  stage.expect_redis(1, "INCR s:id", std::int64_t{2});
}

void restored_before_the_rule(Stage& stage) {
  add_nodes(stage, 4);
  const NodeIndex restored = 3;
  auto backup = stage.cluster().disk(restored).backup();
  const NodeIndex leader = strong_cluster(stage, 4);
  stage.expect_redis(leader, "SET s:lock holder", wire::Ok{});
  stage.kill(restored);
  stage.cluster().restore(restored, std::move(backup));
  stage.isolate(restored);
  stage.start(restored);
  stage.run(second);
  stage.expect_redis(restored, "MSET s:lock intruder plain kept", wire::Ok{});
  stage.heal();
  stage.run(10 * second);
  stage.expect_redis(leader, "GET s:lock", std::string("holder"));
  stage.isolate(restored);
  stage.run(7 * second);
  stage.forget(leader, restored);
  stage.run(15 * second);
  stage.heal();
  stage.run(10 * second);
  stage.salvage(restored, leader);
  stage.expect_redis(leader, "GET plain", std::string("kept"));
  stage.expect_redis(leader, "GET s:lock", std::string("holder"));
  expect_text(stage, stage.ask(restored, {wire::CommandCode::salvage, 0, "", {}, 1}), "'s:lock'",
              "R10.6");
}

void power_cut_of_all_voters(Stage& stage) {
  const NodeIndex leader =
      strong_cluster(stage, 3, [](auto& c) { c.sync = replica::SyncMode::os; });
  stage.expect_redis(leader, "INCR s:id", std::int64_t{1});
  for (NodeIndex node = 0; node < 3; ++node) {
    stage.cut_power(node);
  }
  stage.start(other_voter(leader));
  stage.start(other_voter(leader, 2));
  stage.expect_redis(other_voter(leader), "INCR s:id", std::int64_t{2});
}

void repaired_voter(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const NodeIndex repaired = other_voter(leader);
  stage.expect_redis(leader, "INCR s:id", std::int64_t{1});
  stage.ask(repaired, {wire::CommandCode::repair, 0, "", {}, 0});
  stage.run(3 * second);
  stage.expect(stage.view(repaired).state_syncs == 1, "scenario", "the state was not replaced");
  const auto kept =
      replica::VoterLog().recover(stage.cluster().disk(repaired), instance_at(stage, repaired));
  stage.expect(kept && kept->term() > 1, "R10.7", "a repair has taken the votes");
  stage.kill(leader);
  stage.expect_redis(repaired, "INCR s:id", std::int64_t{2});
}

// Leaves a follower whose votes lie before its last checkpoint, and nowhere else.
NodeIndex cut_power_after_checkpoint(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const NodeIndex follower = other_voter(leader);
  stage.expect_redis(leader, "INCR s:id", std::int64_t{1});
  stage.run(2 * second);
  stage.hold_syncs(follower);
  stage.cluster().replica(follower).request_checkpoint();
  stage.run(3 * second);
  stage.cut_power(follower);
  stage.cluster().hold_syncs(follower, false);
  return follower;
}

void votes_before_checkpoint(Stage& stage) {
  const NodeIndex follower = cut_power_after_checkpoint(stage);
  const auto kept = replica::VoterLog().recover(stage.cluster().disk(follower),
                                                instance_at(stage, other_voter(follower)));
  stage.expect(kept && kept->term() > 1, "R10.7", "the log was cut above the votes");
}

void corrupt_votes(Stage& stage) {
  const NodeIndex follower = cut_power_after_checkpoint(stage);
  const NodeIndex other = other_voter(follower);
  const Dot instance = instance_at(stage, other);
  FaultyStore& disk = stage.cluster().disk(follower);
  disk.spoil_record(disk.bounds().last);
  stage.isolate(follower);
  stage.start(follower);
  stage.run(second);
  stage.expect(stage.cluster().up(follower) && !stage.view(follower).strong->abstention.empty(),
               "R10.7", "a voter that cannot read its votes takes part");
  stage.heal();
  stage.run(10 * second);
  stage.expect(instance_at(stage, other) != instance, "R10.7", "the leader begins no new instance");
  const NodeIndex leader = leader_of(stage);
  stage.kill(leader == follower ? other : leader);
  stage.expect_redis(follower, "INCR s:id", std::int64_t{2});
}

void leader_with_full_disk(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  stage.cluster().disk(leader).set_full(true);
  stage.expect_redis(other_voter(leader), "INCR s:id", std::int64_t{1});
}

void leader_with_hung_disk(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  stage.hold_syncs(leader);
  const auto answer = stage.begin(other_voter(leader), "INCR s:id");
  stage.run(2500 * ms);
  expect_answer(stage, answer, "1", "R10.7");
  stage.expect_redis(leader, "INCR s:id", std::int64_t{2});
}

// The followers cannot append the batch, so a handover cannot end either.
void leader_cannot_replicate(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  drop_entries(stage, leader, std::nullopt);
  stage.set(leader, "plain", "dependency");
  stage.begin(leader, "INCR s:other");
  stage.run(9 * second);
  stage.expect_redis(other_voter(leader), "INCR s:id", std::int64_t{1});
}

bool asks_for_vote(const wire::PeerMessage& sent) {
  const auto* encoded = std::get_if<wire::Strong>(&sent);
  const auto message = encoded ? strong::decode<strong::Message>(encoded->bytes) : std::nullopt;
  const auto* raft = message ? std::get_if<strong::RaftMessage>(&*message) : nullptr;
  return raft != nullptr && std::holds_alternative<strong::VoteRequest>(raft->body);
}

void voter_with_nearly_full_disk(Stage& stage) {
  const NodeIndex full = other_voter(strong_cluster(stage));
  stage.cluster().disk(full).set_low(true);
  bool has_campaigned = false;
  stage.cluster().network.drop([&](std::size_t from, std::size_t, const wire::PeerMessage& one) {
    has_campaigned = has_campaigned || (from == full && asks_for_vote(one));
    return false;
  });
  for (int failover = 0; failover < 8 && !stage.cluster().failed(); ++failover) {
    stage.run(3 * second);
    const NodeIndex leader = leader_of(stage);
    stage.kill(leader);
    stage.run(2500 * ms);
    stage.expect(!has_campaigned, "R10.7", "a voter without room asks for votes");
    stage.start(leader);
  }
  drop_nothing(stage);
}

void all_disks_nearly_full(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  stage.expect_redis(leader, "SET s:large value", wire::Ok{});
  for (NodeIndex node = 0; node < 3; ++node) {
    stage.cluster().disk(node).set_low(true);
  }
  stage.run(5 * second);
  stage.kill(leader_of(stage));
  stage.run(6 * second);
  stage.expect_redis(leader_of(stage), "DEL s:large", std::int64_t{1});
}

void expect_rollback_noticed(Stage& stage, NodeIndex voter, std::unique_ptr<MemoryStore> copy) {
  stage.cluster().restore(voter, std::move(copy));
  for (int start = 0; start < 2; ++start) {
    stage.start(voter);
    stage.run(2 * second);
    expect_text(stage, stage.redis(voter, "GET plain"), "old copy of its directory", "R10.9");
    stage.kill(voter);
    stage.isolate(voter);
  }
}

// Only the leader's Raft log tells: the voter has reported no D since the copy.
void rolled_back_voter(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const NodeIndex voter = other_voter(leader);
  stage.run(2 * second);
  auto copy = stage.cluster().disk(voter).backup();
  stage.cluster().network.drop([&](std::size_t from, std::size_t, const wire::PeerMessage& one) {
    return from == voter && !std::holds_alternative<wire::Strong>(one);
  });
  stage.kill(other_voter(leader, 2));
  stage.expect_redis(leader, "INCR s:id", std::int64_t{1});
  stage.kill(voter);
  drop_nothing(stage);
  expect_rollback_noticed(stage, voter, std::move(copy));
  stage.start(other_voter(leader, 2));
  stage.run(3 * second);
  stage.expect_redis(leader, "INCR s:id", std::int64_t{2});
}

// The copy is older than the first voters, and the only witness is no voter.
void rolled_back_voter_without_leader(Stage& stage) {
  add_nodes(stage, 4);
  auto copy = stage.cluster().disk(1).backup();
  stage.expect_redis(strong_cluster(stage, 4), "INCR s:id", std::int64_t{1});
  stage.run(3 * second);
  for (NodeIndex voter = 0; voter < 3; ++voter) {
    stage.kill(voter);
  }
  expect_rollback_noticed(stage, 1, std::move(copy));
}

// All voters restart. The two that lack a commit elect one of them before they hear the third.
void leader_elected_by_old_copy(Stage& stage) {
  const NodeIndex complete = strong_cluster(stage);
  const NodeIndex restored = other_voter(complete);
  const NodeIndex lagging = other_voter(complete, 2);
  stage.run(2 * second);
  auto copy = stage.cluster().disk(restored).backup();
  stage.kill(lagging);
  stage.expect_redis(complete, "INCR s:id", std::int64_t{1});
  stage.run(2 * second);
  stage.kill(complete);
  stage.kill(restored);
  stage.cluster().restore(restored, std::move(copy));
  stage.cluster().network.drop([=](std::size_t from, std::size_t to, const wire::PeerMessage& one) {
    return (from == complete || to == complete) && std::holds_alternative<wire::Strong>(one);
  });
  for (const NodeIndex voter : {complete, restored, lagging}) {
    stage.start(voter);
  }
  stage.run(2 * second);
  drop_nothing(stage);
  stage.run(15 * second);
  stage.expect_redis(complete, "INCR s:id", std::int64_t{2});
}

void stopping_leader(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const auto before = stage.begin(other_voter(leader), "INCR s:id");
  stage.run(2 * ms);
  stage.cluster().stop(leader);
  const auto after = stage.begin(other_voter(leader), "INCR s:other");
  stage.run(150 * ms);
  expect_answer(stage, before, "1", "R10.7");
  expect_answer(stage, after, "1", "R10.7");
}

void voters_behind_a_partition(Stage& stage) {
  strong_cluster(stage, 5, [](auto& c) { c.away_limit = std::chrono::seconds(10); });
  stage.cluster().network.split({0, 1});
  stage.run(40 * second);
  stage.expect_redis(0, "INCR s:id", std::int64_t{1});
  expect_text(stage, stage.ask(3, {wire::CommandCode::forget, 0, "", {"n0"}, 1}), "is a voter",
              "R10.8");
  stage.heal();
  stage.run(10 * second);
  stage.expect_redis(4, "GET s:id", std::string("1"));
}

void lost_majority(Stage& stage) {
  strong_cluster(stage, 4);
  stage.expect_redis(3, "INCR s:id", std::int64_t{1});
  stage.expect_redis(3, "SET s:lock holder PX 600000", wire::Ok{});
  wire::Command accept = voters_command(stage.cluster(), {2});
  accept.number = 1;
  expect_text(stage, stage.ask(2, accept), "leave out --accept-loss", "R10.8");
  stage.cluster().network.split({0, 1});
  stage.run(7 * second);
  stage.expect_redis(0, "INCR s:id", std::int64_t{2});
  stage.expect_redis(0, "SET plain kept", wire::Ok{});
  stage.kill(3);
  stage.run(second);
  expect_text(stage, stage.ask(2, accept), "n3 is unreachable", "R10.8");
  stage.start(3);
  stage.run(5 * second);
  expect_text(stage, stage.ask(2, accept), "ok", "R10.8");
  stage.run(40 * second);
  stage.expect_redis(3, "INCR s:id", std::int64_t{2});
  stage.expect_redis(3, "SET s:lock other NX", wire::Nil{});
  stage.heal();
  stage.run(10 * second);
  stage.expect_not_ready(0);
  stage.salvage(0, 2);
  stage.expect_redis(2, "GET plain", std::string("kept"));
  stage.expect_redis(3, "GET s:id", std::string("2"));
}

constexpr std::array of_strong_members{
    Scenario{"rule_waits_for_writes", "a rule comes into force after all writes that missed it",
             rule_waits_for_writes},
    Scenario{"two_first_voter_lists", "of two first lists of voters only one ever serves",
             two_first_voter_lists},
    Scenario{"restored_before_the_rule",
             "a write that missed the rule is refused, and salvage leaves it out",
             restored_before_the_rule},
    Scenario{"power_cut_of_all_voters", "a strong write survives a power cut with --sync os",
             power_cut_of_all_voters},
    Scenario{"repaired_voter", "a voter keeps its votes when its state is replaced",
             repaired_voter},
    Scenario{"votes_before_checkpoint", "the log keeps the votes until they are written again",
             votes_before_checkpoint},
    Scenario{"corrupt_votes", "a voter without its votes abstains until the next instance",
             corrupt_votes},
    Scenario{"leader_with_full_disk", "a leader that cannot apply batches hands over",
             leader_with_full_disk},
    Scenario{"leader_with_hung_disk", "a leader whose sync hangs hands over",
             leader_with_hung_disk},
    Scenario{"leader_cannot_replicate", "a leader that cannot hand over stops its heartbeats",
             leader_cannot_replicate},
    Scenario{"voter_with_nearly_full_disk", "a voter that cannot store does not campaign",
             voter_with_nearly_full_disk},
    Scenario{"all_disks_nearly_full", "if no voter is eligible, one still leads and serves deletes",
             all_disks_nearly_full},
    Scenario{"rolled_back_voter", "a voter on an old copy stops when it meets its leader",
             rolled_back_voter},
    Scenario{"rolled_back_voter_without_leader", "any member can tell that a voter is rolled back",
             rolled_back_voter_without_leader},
    Scenario{"leader_elected_by_old_copy",
             "a leader whose Raft log lacks a commit goes on behind it",
             leader_elected_by_old_copy},
    Scenario{"stopping_leader", "a leader that stops hands over, and no request fails",
             stopping_leader},
    Scenario{"voters_behind_a_partition", "most members do not forget a voter",
             voters_behind_a_partition},
    Scenario{"lost_majority", "strong keys go on after an operator has accepted a lost majority",
             lost_majority},
};

}  // namespace

std::span<const Scenario> scenarios_of_strong_members() { return of_strong_members; }

}  // namespace starling::sim
