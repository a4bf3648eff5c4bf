// Clients that wait for strong keys, and the messages that batches publish (R10.10, R10.11).
#include <array>

#include "tests/sim/base/redis_command.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/shard_stage.h"

namespace starling::sim {
namespace {

constexpr NodeIndex non_voter = 3;

wire::Request request_of(const Words& words) {
  wire::Request request;
  request.commands = {redis_command(words)};
  return request;
}

void one_try_for_each_element(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const NodeIndex node = other_voter(leader);
  std::vector<LaterAnswer> workers;
  std::string push = "RPUSH s:queue";
  while (workers.size() < 50) {
    workers.push_back(stage.begin(node, "BLPOP s:queue 0"));
    push += " job";
  }
  stage.run(100 * ms);
  const std::uint64_t calls = stage.view(node).strong->calls_answered;
  stage.redis(leader, "RPUSH s:queue first");
  stage.run(100 * ms);
  expect_answer(stage, workers.front(), "first", "R10.10");
  const std::uint64_t tries = stage.view(node).strong->calls_answered - calls;
  stage.expect(tries == 1, "R10.10", std::to_string(tries) + " tries for one element");
  stage.redis(leader, push);
  stage.run(20 * ms);
  expect_answer(stage, workers.back(), "job", "R10.10");
  stage.expect_redis(leader, "LLEN s:queue", std::int64_t{1});
}

void push_overtakes_empty_try(Stage& stage) {
  const NodeIndex node = other_voter(strong_cluster(stage));
  const auto worker = stage.begin(node, "BLPOP s:queue 0");
  stage.begin(node, "RPUSH s:queue job");
  stage.run(100 * ms);
  expect_answer(stage, worker, "job", "R10.10");
}

void try_takes_other_key(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const auto first = stage.begin(other_voter(leader), "BLPOP s:urgent s:queue 0");
  const auto next = stage.begin(other_voter(leader), "BLPOP s:urgent 0");
  stage.run(100 * ms);
  stage.redis(leader, 1, {"RPUSH s:queue sooner", "RPUSH s:urgent later"});
  stage.run(100 * ms);
  expect_answer(stage, first, "sooner", "R10.10");
  expect_answer(stage, next, "later", "R10.10");
}

void timeout_during_try(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  for (std::uint64_t delay_us = 10 * ms; delay_us < 30 * ms; delay_us += ms) {
    const auto worker = stage.begin(other_voter(leader), "BLPOP s:queue 0.02");
    stage.run(delay_us);
    stage.redis(leader, "RPUSH s:queue job");
    stage.run(100 * ms);
    const bool is_left = describe(stage.redis(leader, "LPOP s:queue")).contains("job");
    expect_answer(stage, worker, is_left ? "nil" : "job", "I15");
  }
}

void worker_leaves_during_election(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const NodeIndex node = other_voter(leader);
  stage.redis(leader, "RPUSH s:queue job");
  stage.kill(leader);
  stage.run(50 * ms);
  const auto worker = stage.cluster().request(node, request_of({"BLPOP", "s:queue", "0"}), {});
  stage.run(50 * ms);
  stage.cluster().give_up(node, worker);
  expect_text(stage, stage.redis(node, "LPOP s:queue"), "job", "I15");
}

void worker_at_node_without_entries(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4);
  stage.redis(leader, "RPUSH s:queue job");
  drop_entries(stage, std::nullopt, non_voter);
  const auto worker = stage.begin(non_voter, "BLPOP s:queue 0");
  stage.run(second);
  expect_answer(stage, worker, "job", "I15");
}

void large_job_in_failover(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4);
  stage.redis(leader, "RPUSH s:queue job" + std::string(300'000, 'x'));
  stage.settle();
  stage.cluster().network.drop([=](std::size_t from, std::size_t to, const wire::PeerMessage&) {
    return from == leader && to == non_voter;
  });
  const auto worker = stage.begin(non_voter, "BLPOP s:queue 0");
  stage.run(100 * ms);
  stage.kill(leader);
  stage.run(8 * second);
  expect_answer(stage, worker, "s:queue", "I15");
}

void job_in_slow_commit(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4);
  stage.redis(leader, "RPUSH s:queue job");
  stage.settle();
  const auto hold_syncs = [&](bool holds) {
    for (NodeIndex voter = 0; voter < 3; ++voter) {
      stage.cluster().hold_syncs(voter, holds);
    }
  };
  hold_syncs(true);
  const auto worker = stage.begin(non_voter, "BLPOP s:queue 0");
  stage.run(12 * second);
  hold_syncs(false);
  stage.run(10 * second);
  expect_answer(stage, worker, "job", "I15");
}

void rule_during_long_write(Stage& stage) {
  stage.cluster().in_turns =
      InTurns{.long_cells = 20, .longest_pause_us = 200 * ms, .is_steady = true};
  add_nodes(stage, 3);
  for (int i = 0; i < 30; ++i) {
    (void)stage.redis(2, "SADD s:set " + std::to_string(i));
  }
  stage.settle();
  const LaterAnswer stored = stage.begin(2, "SUNIONSTORE s:copy s:set");
  stage.run(10 * ms);
  stage.expect(!*stored, "sim", "the command has ended: this scenario proves nothing");
  stage.expect(begin_strong_keys(stage.cluster(), {0, 1, 2}), "liveness", "the rule is not added");
  stage.run(20 * second);
  expect_answer(stage, stored, "30", "R10.6");
}

void worker_in_minority(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4);
  const auto worker = stage.begin(non_voter, "BLPOP s:queue 0");
  const auto ordinary = stage.begin(non_voter, "BLPOP queue 0");
  stage.run(100 * ms);
  stage.isolate(non_voter);
  stage.redis(leader, "RPUSH s:queue job");
  stage.run(6 * second);
  expect_answer(stage, worker, "CLUSTERDOWN", "R10.10");
  expect_answer(stage, ordinary, "nothing", "R10.10");
  expect_text(stage, stage.redis(leader, "LPOP s:queue"), "job", "I15");
}

void reader_in_failover(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4);
  stage.redis(leader, "XADD s:stream 1-1 entry old");
  const auto reader = stage.begin(non_voter, "XREAD BLOCK 0 STREAMS s:stream $");
  stage.run(100 * ms);
  stage.isolate(non_voter);
  stage.kill(leader);
  stage.redis(other_voter(leader), "XADD s:stream 2-1 entry first");
  stage.heal();
  stage.run(3 * second);
  expect_answer(stage, reader, "first", "R10.10");
}

void try_after_plan(Stage& stage) {
  whole_shard(stage, 4);
  const NodeIndex leader = strong_cluster(stage, 4);
  stage.redis(leader, "RPUSH s:{b} job");
  stage.settle();
  drop_entries(stage, std::nullopt, non_voter);
  plan_split(stage, leader, {non_voter});
  const auto worker = stage.begin(non_voter, "BLPOP s:{b} 0");
  stage.run(100 * ms);
  finish_split(stage, {0, 1, 2, 3});
  expect_answer(stage, worker, "MOVED", "R11.8");
  expect_text(stage, stage.redis(leader, "LPOP s:{b}"), "job", "I15");
}

// For all that the caller knows, the leader has run the call after the halves have parted.
void call_without_outcome_in_split(Stage& stage) {
  whole_shard(stage, 4);
  const NodeIndex leader = strong_cluster(stage, 4);
  stage.cluster().network.drop([](std::size_t from, std::size_t, const wire::PeerMessage& one) {
    return from == non_voter && std::holds_alternative<wire::Strong>(one);
  });
  const auto write = stage.begin(non_voter, "INCR s:{b}");
  stage.run(10 * ms);
  plan_split(stage, leader, {non_voter});
  finish_split(stage, {0, 1, 2, 3});
  stage.run(6 * second);
  expect_answer(stage, write, "nothing", "R10.4");
}

// Talk checks that no node gets the message twice.
void message_outlives_leader(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4);
  stage.cluster().replica(non_voter).channels().listen("results");
  stage.run(100 * ms);
  stage.cluster().network.drop([&](std::size_t from, std::size_t to, const wire::PeerMessage&) {
    return from == leader && to == non_voter;
  });
  const char* const script =
      "redis.call('INCR', 's:id') redis.call('PUBLISH', 'results', '9999 1')";
  stage.ask(other_voter(leader), redis_command(Words{"EVAL", script, "0"}));
  stage.kill(leader);
  stage.run(5 * second);
  stage.expect(stage.cluster().talk().last_heard(non_voter, 9999, "results") == 1, "R10.11",
               "the message of a committed script is lost with the leader");
  stage.kill(non_voter);
  stage.start(non_voter);
  stage.run(second);
}

constexpr std::array of_strong_waits{
    Scenario{"one_try_for_each_element", "of many waiting clients, as many try as there are jobs",
             one_try_for_each_element},
    Scenario{"large_job_in_failover", "a job of any size reaches its worker when the leader dies",
             large_job_in_failover},
    Scenario{"job_in_slow_commit", "a worker waits for the job that a slow batch pops",
             job_in_slow_commit},
    Scenario{"rule_during_long_write", "a new rule waits for the end of a long command",
             rule_during_long_write},
    Scenario{"push_overtakes_empty_try", "a client gets a job that came with the empty answer",
             push_overtakes_empty_try},
    Scenario{"try_takes_other_key", "an element that a try leaves goes to the next client",
             try_takes_other_key},
    Scenario{"timeout_during_try", "a timeout waits for the try", timeout_during_try},
    Scenario{"worker_leaves_during_election", "the try of a closed client is not sent",
             worker_leaves_during_election},
    Scenario{"worker_at_node_without_entries", "a job reaches a node that applies no entries",
             worker_at_node_without_entries},
    Scenario{"worker_in_minority", "a wait for a strong key ends without a leader",
             worker_in_minority},
    Scenario{"reader_in_failover", "XREAD keeps the meaning of $ under a new leader",
             reader_in_failover},
    Scenario{"try_after_plan", "the leader pops nothing for a node that a split moves",
             try_after_plan},
    Scenario{"call_without_outcome_in_split", "a mark of a new shard proves nothing about a call",
             call_without_outcome_in_split},
    Scenario{"message_outlives_leader", "each node delivers the message of a batch once",
             message_outlives_leader},
};

}  // namespace

std::span<const Scenario> scenarios_of_strong_waits() { return of_strong_waits; }

}  // namespace starling::sim
