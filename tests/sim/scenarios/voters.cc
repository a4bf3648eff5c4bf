// The voters of strong keys agree on one sequence of batches, and go on with any majority
// (decision 0063).
#include "tests/sim/world/voters.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

using Node = Voters::Node;
using strong::Append;
using strong::RaftMessage;
using strong::RaftState;

constexpr Dot first_instance{Voters::strong_origin, 0};

void expect_raft(Stage& stage, bool holds, const std::string& sentence) {
  stage.expect(holds, "Raft", sentence);
}

Node elect(Stage& stage, Voters& voters) {
  expect_raft(stage, voters.run_until([&] { return voters.leader() != 0; }, 10 * second),
              "a majority elects no leader");
  voters.run(10 * ms);
  return std::max<Node>(voters.leader(), 1);
}

// Of the voters 1, 2 and 3.
Node next_to(Node node) { return node % 3 + 1; }

// A new batch commits, and every member that runs applies it.
void expect_commit(Stage& stage, Voters& voters, const std::string& when = {}) {
  const std::uint64_t before = voters.last_committed();
  const auto all_have_more = [&] {
    (void)voters.propose(voters.leader());
    for (Node node = 1; node <= Voters::members; ++node) {
      if (voters.is_up(node) && voters.applied(node) <= before) {
        return false;
      }
    }
    return true;
  };
  const bool goes_on = voters.run_until(all_have_more, 30 * second);
  expect_raft(stage, voters.violation().empty(), when + voters.violation());
  expect_raft(stage, goes_on, when + "S stops although a majority runs");
}

// ---------------------------------------------------------------- random faults

Voters::Nodes random_voters(Random& random) {
  Voters::Nodes nodes{1, 2, 3, 4, 5};
  for (int dropped = random.chance(0.7) ? 2 : 0; dropped > 0; --dropped) {
    nodes.erase(nodes.begin() + static_cast<std::ptrdiff_t>(random.below(nodes.size())));
  }
  return nodes;
}

void random_fault(Voters& voters, Random& random) {
  const Node leader = voters.leader();
  const Node node = leader != 0 && random.chance(0.5) ? leader : random.between(1, Voters::members);
  switch (random.below(12)) {
    case 0:
      return voters.kill(node);
    case 1:
      return voters.cut_power(node);
    case 2:
      return voters.isolate(node);
    case 3:
      return voters.cut(node, random.between(1, Voters::members));
    case 4:
      return voters.pause(node, random.below(3 * second));
    case 5:
      (void)voters.hand_over(leader);
      return;
    case 6:
      for (Node each = 1; each <= Voters::members; ++each) {
        voters.cut_power(each);
      }
      return voters.start_all();
    case 7:
    case 8:
      return voters.start_all();
    default:
      return voters.heal();
  }
}

// Twenty seconds of faults under load. Then one member is lost for good.
std::unique_ptr<Voters> play_voters(Stage& stage, std::uint64_t seed) {
  Random random(seed);
  auto voters = std::make_unique<Voters>(seed, random_voters(random));
  voters->conditions = {.is_rough = true, .kept_bytes = random.below(2'000)};
  voters->start_all();
  for (int step = 0; step < 2'000; ++step) {
    voters->run(10 * ms);
    if (random.chance(0.015)) {
      random_fault(*voters, random);
    }
    if (random.chance(0.2)) {
      voters->write(random.between(1, Voters::members));
    }
    (void)voters->propose(random.between(1, Voters::members));
    (void)voters->propose(voters->leader(),
                          random.chance(0.04) ? random_voters(random) : Voters::Nodes());
  }
  const Node lost = voters->leader() != 0 ? voters->leader() : random.between(1, Voters::members);
  voters->conditions.is_rough = false;
  voters->heal();
  voters->start_all();
  voters->cut_power(lost);
  expect_commit(stage, *voters, "seed " + std::to_string(seed) + ": ");
  return voters;
}

void voters_under_faults(Stage& stage) {
  std::uint64_t dots = 0;
  std::uint64_t instances = 0;
  std::uint64_t snapshots = 0;
  constexpr std::uint64_t seeds = 60;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const auto voters = play_voters(stage, seed);
    dots += voters->last_committed();
    instances += voters->instances();
    snapshots += voters->snapshots_sent();
  }
  expect_raft(stage, dots > 100 * seeds && instances > 2 * seeds && snapshots > seeds,
              "the seeds commit, change voters or send snapshots too seldom");
  expect_raft(stage, play_voters(stage, 1)->trace_hash() == play_voters(stage, 1)->trace_hash(),
              "a seed has two traces");
}

// ---------------------------------------------------------------- our rules

void batch_of_old_state(Stage& stage) {
  Voters voters(1, {1, 2, 3});
  voters.start_all();
  const Node leader = elect(stage, voters);
  expect_raft(stage, voters.propose(leader), "the leader refuses its first batch");
  expect_raft(stage, !voters.propose(leader), "two batches with one base are in the log");
  expect_commit(stage, voters);
}

void followers_without_sync(Stage& stage) {
  Voters voters(1, {1, 2, 3});
  voters.start_all();
  const Node leader = elect(stage, voters);
  const std::array followers{next_to(leader), next_to(next_to(leader))};
  for (const Node follower : followers) {
    voters.hold_syncs(follower, true);
  }
  (void)voters.propose(leader);
  voters.run(50 * ms);
  expect_raft(stage, voters.last_committed() == 0, "a batch commits on one disk of three");
  voters.kill(followers[0]);
  voters.start(followers[0]);
  voters.run(300 * ms);
  expect_raft(stage, voters.last_committed() == 0,
              "a restarted follower confirms a batch that it has not synced");
  voters.hold_syncs(followers[0], false);
  expect_commit(stage, voters);
}

void lost_dependency(Stage& stage) {
  Voters voters(1, {1, 2, 3});
  voters.start_all();
  const Node leader = elect(stage, voters);
  voters.conditions.replicates = false;
  voters.write(leader);
  (void)voters.propose(leader);
  voters.run(3 * second);
  expect_raft(stage, voters.leader() == leader, "a batch that waits causes an election");
  voters.cut_power(leader);
  voters.conditions.replicates = true;
  expect_commit(stage, voters);
}

// The follower that took the snapshot would lead without the data, and could propose nothing.
void snapshot_without_data(Stage& stage) {
  strong::Voter voter({2, {1, 2, 3}}, RaftState(first_instance), 0);
  const RaftMessage snapshot{first_instance, 2, strong::RaftSnapshot{{9, 2}, 20}};
  VersionVector applied;
  voter.receive(1, snapshot, applied, 0);
  expect_raft(stage, voter.state().last_index() == 1, "a snapshot is taken before its data");
  applied.advance({Voters::strong_origin, 20});
  voter.advance(applied, 1);
  expect_raft(stage, voter.state().last_index() == 9, "a snapshot is lost while it waits");
}

void trim_before_sync(Stage& stage) {
  strong::Voter voter({1, {1}}, RaftState(first_instance), 0);
  (void)voter.propose({0, 5, {}, "batch"}, 0);
  (void)voter.end_tick(1);
  voter.synced(1);
  VersionVector durable;
  voter.trim(durable, 0);
  expect_raft(stage, voter.committed(durable).size() == 1, "the only copy of a batch is trimmed");
  durable.advance({Voters::strong_origin, 5});
  voter.trim(durable, 0);
  expect_raft(stage, voter.state().bytes() == 0, "the log keeps a batch that the state has");
}

void leader_hands_over(Stage& stage) {
  Voters voters(1, {1, 2, 3});
  voters.start_all();
  const Node leader = elect(stage, voters);
  const Node successor = next_to(next_to(leader));
  voters.kill(next_to(leader));
  expect_commit(stage, voters);
  expect_raft(stage, voters.hand_over(leader) && !voters.propose(leader),
              "a leader that hands over takes batches");
  expect_raft(stage, voters.run_until([&] { return voters.leader() == successor; }, 20 * ms),
              "the running follower does not lead at once");
  expect_commit(stage, voters);
}

void dead_follower(Stage& stage) {
  Voters voters(1, {1, 2, 3});
  voters.conditions.kept_bytes = SIZE_MAX;
  voters.start_all();
  const Node leader = elect(stage, voters);
  voters.kill(next_to(leader));
  for (int step = 0; step < 1'000; ++step) {
    (void)voters.propose(leader);
    voters.run(ms);
  }
  const std::uint64_t sent = voters.entries_sent_to(next_to(leader));
  expect_raft(stage, sent < 500, "a dead follower is sent " + std::to_string(sent) + " entries");
  voters.start_all();
  expect_commit(stage, voters);
}

// ---------------------------------------------------------------- faults of libraft 0.22.1

RaftState log_of(std::uint64_t term, std::uint64_t entries) {
  RaftState state(first_instance);
  state.set_vote(term, 0);
  while (state.last_index() <= entries) {
    state.append({.term = 1, .batch = nullptr});
  }
  return state;
}

void late_append(Stage& stage) {
  strong::RaftEngine follower({2, {1, 2, 3}}, log_of(2, 4), 0);
  (void)follower.receive(1, {first_instance, 2, Append{{4, 1}, 4}}, 0);
  (void)follower.receive(1, {first_instance, 2, Append{{2, 1}, 5}}, 0);
  expect_raft(stage, follower.commit_index() == 4, "the commit index goes backwards");
}

void append_before_snapshot(Stage& stage) {
  RaftState state = log_of(2, 4);
  state.set_snapshot({{4, 1}, 0});
  strong::RaftEngine follower({2, {1, 2, 3}}, state, 0);
  (void)follower.receive(1, {first_instance, 2, Append{{2, 1}, 2, strong::RaftEntry{1, {}}}}, 0);
  const auto reply = std::get<strong::AppendReply>(follower.take_messages().at(0).message.body);
  expect_raft(stage, reply.rejected == 0 && reply.last_index == 4,
              "a follower rejects an entry that its snapshot has");
}

void longer_log_older_term(Stage& stage) {
  Voters voters(1, {1, 2, 3});
  voters.start_with(1, log_of(2, 3));
  voters.start_with(2, log_of(9, 1));
  expect_commit(stage, voters);
}

void late_vote(Stage& stage) {
  strong::RaftEngine follower({2, {1, 2, 3}}, log_of(2, 0), 0);
  (void)follower.receive(3, {first_instance, 3, strong::VoteReply{true, true}}, 0);
  expect_raft(stage, follower.state().term() == 2, "a late pre-vote raises the term of a follower");
}

// Two syncs and a round trip, whatever came before.
void batch_after_a_pause(Stage& stage) {
  Voters voters(1, {1, 2, 3});
  voters.start_all();
  const Node leader = elect(stage, voters);
  for (std::uint64_t idle_us = 10 * ms; idle_us < second; idle_us += 37 * ms) {
    voters.run(idle_us);
    const std::uint64_t before = voters.applied(leader);
    (void)voters.propose(leader);
    expect_raft(
        stage, voters.run_until([&] { return voters.applied(leader) > before; }, 6 * ms),
        "a batch waits for a heartbeat after " + std::to_string(idle_us) + " us without one");
  }
}

constexpr std::array of_voters{
    Scenario{"voters_under_faults",
             "voters commit one sequence of batches under random faults, and while they change",
             voters_under_faults},
    Scenario{"batch_of_old_state", "the leader appends a batch only behind its base",
             batch_of_old_state},
    Scenario{"followers_without_sync", "a follower confirms a batch only when it is on its disk",
             followers_without_sync},
    Scenario{"lost_dependency", "no batch commits that depends on a write of a minority",
             lost_dependency},
    Scenario{"snapshot_without_data", "a snapshot of Raft waits until V covers it",
             snapshot_without_data},
    Scenario{"trim_before_sync", "Raft's log keeps a batch until D covers it", trim_before_sync},
    Scenario{"leader_hands_over", "a leader hands over to a running follower without a timeout",
             leader_hands_over},
    Scenario{"dead_follower", "new batches do not make the leader repeat old ones", dead_follower},
    Scenario{"late_append", "the commit index never goes backwards", late_append},
    Scenario{"append_before_snapshot", "a follower accepts an entry from before its snapshot",
             append_before_snapshot},
    Scenario{"longer_log_older_term", "a voter with the longer log and the older term can win",
             longer_log_older_term},
    Scenario{"late_vote", "a follower ignores votes", late_vote},
    Scenario{"batch_after_a_pause", "an idle leader commits a batch at once", batch_after_a_pause},
};

}  // namespace

std::span<const Scenario> scenarios_of_voters() { return of_voters; }

}  // namespace starling::sim
