// Which node gets clients, while others restart, lag, hang, fill their disks or are split (R14).
#include <array>
#include <initializer_list>
#include <string>

#include "server/replica/shards/shards.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/shard_stage.h"

namespace starling::sim {
namespace {

void expect_fitness(Stage& stage, NodeIndex node, Fitness wanted) {
  const Fitness actual = stage.cluster().failed() ? wanted : stage.view(node).fitness;
  stage.expect(actual == wanted, "R14.1",
               stage.cluster().name(node) + " is " + std::string(name_of(actual)) + ", not " +
                   std::string(name_of(wanted)));
}

void expect_master(Stage& stage, NodeIndex master, std::initializer_list<NodeIndex> nodes) {
  for (const NodeIndex node : nodes) {
    stage.expect(stage.cluster().failed() ||
                     stage.cluster().standing(node).master == stage.view(master).node,
                 "R14.2",
                 stage.cluster().name(node) + " does not name " + stage.cluster().name(master));
  }
}

void start_redis_nodes(Stage& stage, std::size_t nodes) {
  while (stage.cluster().size() < nodes) {
    stage.node([](replica::Config& config) { config.resp_address = config.name + ":6379"; });
  }
  stage.run(second);
}

// n0 is the master.
void sentinel_cluster(Stage& stage, std::size_t nodes = 3) {
  start_redis_nodes(stage, nodes);
  stage.set(0, "k", "old");
  stage.run(second);
  expect_master(stage, 0, {0, 1});
}

void restarted_master_lags(Stage& stage) {
  sentinel_cluster(stage);
  stage.kill(0);
  stage.set(1, "k", "new");
  stage.run(100 * ms);
  expect_master(stage, 1, {1, 2});
  drop_entries(stage, std::nullopt, 0);
  stage.start(0);
  for (int step = 0; step < 4000; ++step) {
    expect_fitness(stage, 0, Fitness::behind);
    stage.run(ms);
  }
  expect_master(stage, 1, {0, 1, 2});
  stage.expect(stage.cluster().failed() || !stage.view(0).not_ready.empty(), "R14.3",
               "n0 is ready beside a fit member");
  drop_nothing(stage);
  stage.run(10 * second);
  expect_fitness(stage, 0, Fitness::fit);
  expect_master(stage, 1, {0, 1, 2});
}

void isolated_master_returns(Stage& stage) {
  sentinel_cluster(stage);
  for (int cut = 0; cut < 5; ++cut) {
    stage.isolate(0);
    stage.run(4 * second);
    expect_master(stage, 1, {1, 2});
    stage.set(0, "k", "isolated");
    stage.set(1, "k", "majority");
    stage.run(3 * second);
    expect_fitness(stage, 0, Fitness::fit);
    expect_master(stage, 0, {0});
    stage.heal();
    stage.run(8 * second);
    expect_master(stage, 1, {0, 1, 2});
  }
}

// The checker of I14 compares the masters after the heal.
void two_masters_meet(Stage& stage) {
  start_redis_nodes(stage, 2);
  stage.isolate(0);
  stage.run(7 * second);
  expect_master(stage, 0, {0});
  expect_master(stage, 1, {1});
  stage.heal();
  stage.run(8 * second);
  check_at_the_end(stage.cluster());
}

void nobody_is_fit(Stage& stage) {
  sentinel_cluster(stage, 2);
  drop_entries(stage, std::nullopt, std::nullopt);
  stage.set(0, "a", "x");
  stage.set(1, "b", "x");
  stage.run(3 * second);
  for (const NodeIndex node : {0u, 1u}) {
    expect_fitness(stage, node, Fitness::behind);
    stage.expect(stage.view(node).not_ready.empty(), "R14.3", "no node is ready");
  }
  expect_master(stage, 0, {0, 1});
}

void disk_of_master_fills(Stage& stage) {
  sentinel_cluster(stage);
  stage.cluster().disk(0).set_full(true);
  stage.run(300 * ms);
  expect_master(stage, 1, {0, 1, 2});
  stage.cluster().disk(0).set_full(false);
  stage.run(second);
  expect_fitness(stage, 0, Fitness::fit);
  expect_master(stage, 1, {0, 1, 2});
}

void certificate_of_master_expires(Stage& stage) {
  sentinel_cluster(stage);
  stage.cluster().replica(0).change({.certificate_ends_ms = 1});
  stage.run(300 * ms);
  expect_master(stage, 1, {0, 1, 2});
  stage.expect(!stage.view(0).not_ready.empty(), "R14.3", "n0 is ready beside fit members");
  stage.cluster().replica(0).change({});
  stage.run(second);
  expect_fitness(stage, 0, Fitness::fit);
}

void disk_of_master_hangs(Stage& stage) {
  sentinel_cluster(stage);
  stage.hold_syncs(0);
  stage.set(0, "k", "unsynced");
  stage.run(4 * second);
  expect_master(stage, 0, {0, 1, 2});
  stage.run(2 * second);
  expect_master(stage, 1, {0, 1, 2});
  stage.set(0, "k", "served all the same");
  stage.cluster().hold_syncs(0, false);
  stage.run(8 * second);
  expect_fitness(stage, 0, Fitness::fit);
}

// When n0 goes on, it reaches nobody, and its links are not closed yet.
void master_stands_still(Stage& stage) {
  sentinel_cluster(stage);
  stage.isolate(0);
  stage.cluster().pause(0, 4 * second);
  stage.run(3500 * ms);
  expect_master(stage, 1, {1, 2});
  stage.set(1, "k", "new");
  stage.run(second);
  expect_fitness(stage, 0, Fitness::behind);
  stage.expect(stage.cluster().standing(0).master == 0, "R14.2", "n0 names a master at once");
  stage.heal();
  stage.run(5 * second);
  expect_master(stage, 1, {0, 1, 2});
}

void member_is_late(Stage& stage) {
  sentinel_cluster(stage);
  stage.cluster().network.slow(2, 2500 * ms);
  for (int step = 0; step < 100; ++step) {
    stage.set(0, "k", "new");
    stage.run(100 * ms);
    expect_fitness(stage, 0, Fitness::fit);
    expect_fitness(stage, 1, Fitness::fit);
  }
}

void member_hears_no_leader(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4);
  stage.cluster().network.block(leader, 3);
  stage.run(4 * second);
  expect_fitness(stage, 3, Fitness::behind);
  expect_fitness(stage, other_voter(leader), Fitness::fit);
  stage.expect(!stage.view(3).not_ready.empty(), "R14.3", "n3 is ready beside a fit member");
  stage.isolate(3);
  stage.run(6 * second);
  stage.expect(stage.view(3).not_ready.empty(), "R14.3", "n3 is not ready in a partition");
}

// The members to which `node` sends the clients of the key.
std::string targets_of(Stage& stage, NodeIndex node, const std::string& key) {
  const shard::Route* const route =
      route_of(stage.cluster().replica(node).shards().routes(), resp::key_slot(key));
  std::string names;
  for (const shard::Member& member : route != nullptr ? route->members : shard::Route().members) {
    names += member.is_ready ? member.name : "";
  }
  return names;
}

void expect_targets(Stage& stage, NodeIndex node, const std::string& key,
                    const std::string& wanted) {
  const std::string actual = stage.cluster().failed() ? wanted : targets_of(stage, node, key);
  stage.expect(actual == wanted, "R11.5",
               stage.cluster().name(node) + " sends the clients of " + key + " to \"" + actual +
                   "\", not to \"" + wanted + '"');
}

void redirection_waits_for_target(Stage& stage) {
  whole_shard(stage, 2);
  stage.run(second);
  drop_entries(stage, std::nullopt, 1);
  stage.set(0, moved_key, "late");
  plan_split(stage, 0, {1});
  stage.run(second);
  expect_targets(stage, 0, moved_key, "");
  drop_nothing(stage);
  stage.run(3 * second);
  expect_targets(stage, 0, moved_key, "n1");
}

// n2 has the plan of n0, but not the write of n1 before it.
void new_half_holds_requests(Stage& stage) {
  whole_shard(stage, 3);
  drop_entries(stage, 1, std::nullopt);
  stage.set(1, moved_key, "late");
  plan_split(stage, 0, {2});
  stage.run(500 * ms);
  const auto answer = stage.begin(2, std::string("GET ") + moved_key);
  stage.run(500 * ms);
  drop_nothing(stage);
  stage.run(3 * second);
  expect_answer(stage, answer, "late", "R11.5");
}

// The split waits for n2, which is down.
void other_shard_knows_halves(Stage& stage) {
  const NodeIndex first = found_shard(stage, "s1", "1-16383");
  const NodeIndex mover = shard_node(stage);
  const NodeIndex absent = shard_node(stage);
  const NodeIndex other = found_shard(stage, "other", "0");
  stage.kill(absent);
  plan_split(stage, first, {mover});
  stage.run(second);
  expect_targets(stage, other, kept_key, "n0");
  expect_targets(stage, other, moved_key, "n1");
}

constexpr std::array of_fitness = {
    Scenario{"restarted_master_lags",
             "a restarted node is unfit until it has caught up, and then takes no clients back",
             restarted_master_lags},
    Scenario{"isolated_master_returns",
             "each side of a partition has a master, and that of the majority remains",
             isolated_master_returns},
    Scenario{"two_masters_meet", "two nodes that each named itself agree on one master",
             two_masters_meet},
    Scenario{"nobody_is_fit", "two nodes that both lag stay ready, and keep their master",
             nobody_is_fit},
    Scenario{"disk_of_master_fills", "a master with a full disk is replaced for good",
             disk_of_master_fills},
    Scenario{"certificate_of_master_expires", "a master whose certificate has expired is replaced",
             certificate_of_master_expires},
    Scenario{"disk_of_master_hangs", "a master whose sync takes five seconds is replaced",
             disk_of_master_hangs},
    Scenario{"master_stands_still", "a paused master is replaced, and names nobody when it goes on",
             master_stands_still},
    Scenario{"member_is_late", "late heartbeats of one member leave the others fit",
             member_is_late},
    Scenario{"member_hears_no_leader",
             "a node without the leader is unfit beside one that hears it", member_hears_no_leader},
    Scenario{"redirection_waits_for_target",
             "a split sends no client to a member that lacks the plan",
             redirection_waits_for_target},
    Scenario{"new_half_holds_requests",
             "the new half answers when it has the earlier writes of all members",
             new_half_holds_requests},
    Scenario{"other_shard_knows_halves", "other shards route by the plan while a split waits",
             other_shard_knows_halves},
};

}  // namespace

std::span<const Scenario> scenarios_of_fitness() { return of_fitness; }

}  // namespace starling::sim
