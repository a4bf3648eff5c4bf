// Shards as clients and operators meet them: claims, the slot map, and the time of an open plan.
#include <array>

#include "crdt/internal_db.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/shard_stage.h"

namespace starling::sim {
namespace {

void two_shards(Stage& stage) {
  found_shard(stage, "s1", "0-8191");
  found_shard(stage, "s2", "8192-16383");
  stage.set(0, kept_key, "of s1");
  stage.set(1, moved_key, "of s2");
}

void joiner_of_two_shards(Stage& stage) {
  two_shards(stage);
  shard_node(stage, [](replica::Config& config) { config.join = {"n0:7002", "n1:7002"}; });
  stage.run(10 * second);
  stage.expect(stage.view(0).peers.size() + stage.view(1).peers.size() == 1, "R11.2",
               "the new node is not a member of exactly one shard");
  for (const NodeIndex node : {0, 1, 2}) {
    stage.expect_redis(node, "DBSIZE", std::int64_t{1});
  }
}

void lost_shard(Stage& stage) {
  two_shards(stage);
  expect_text(stage, stage.redis(0, "GET {a}"), "MOVED 15495 n1:6379", "R11.4");
  expect_text(stage, stage.ask(0, shard_command({"forget", "s2"})), "running member", "R11.3");
  stage.kill(1);
  stage.kill(0);
  stage.start(0);
  const NodeIndex next = found_shard(stage, "s3", "8192-16383");
  expect_problem(stage, next, "overlap with shard s2", "R11.3");
  stage.expect_not_ready(next);
  expect_text(stage, stage.redis(0, "GET {a}"), "CLUSTERDOWN no ready member of shard s2", "R11.4");
  expect_owned(stage, 0, kept_key, "of s1");
  expect_text(stage, stage.ask(0, shard_command({"forget", "s2"})), "ok", "R11.3");
  stage.run(3 * second);
  expect_text(stage, stage.redis(0, "GET {a}"), "MOVED 15495 n2:6379", "R11.4");
  stage.start(1);
  stage.run(3 * second);
  expect_problem(stage, 1, "its shard was forgotten", "R11.3");
}

void protected_claim(Stage& stage) {
  two_shards(stage);
  for (const auto code : {wire::CommandCode::set, wire::CommandCode::restore}) {
    expect_text(stage, stage.ask(0, {code, internal_db, std::string(shard_key), {"x"}, 0}),
                "belong to the cluster", "R11.1");
  }
  stage.expect_redis(0, "FLUSHALL", wire::Ok{});
  stage.checkpoint(0);
  stage.kill(0);
  stage.start(0);
  stage.set(0, kept_key, "new");
  expect_owned(stage, 1, moved_key, "of s2");
}

void two_wiped_members(Stage& stage) {
  for (int i = 0; i < 2; ++i) {
    shard_node(stage, [](replica::Config& config) {
      config.join = {"n0:7002", "n1:7002"};
      config.shard = "s1";
      config.slots = shard::Slots::all();
    });
  }
  stage.run(5 * second);
  expect_problem(stage, 0, "serves no slots", "R11.1");
  stage.expect_not_ready(1);
  expect_text(stage, stage.ask(0, shard_command({"init", "s1", "0-8191"})), "ok", "R11.1");
  stage.run(3 * second);
  stage.set(1, kept_key, "new");
}

void first_shard(Stage& stage) {
  whole_shard(stage, 2);
  stage.expect_redis(1, "MSET {a} 1 {b} 2", wire::Ok{});
  expect_text(stage, stage.redis(1, "CLUSTER SLOTS"), "cluster support disabled", "R11.4");
  wire::Command unconfirmed = split_command({1});
  unconfirmed.number = 0;
  expect_text(stage, stage.ask(0, unconfirmed), "CROSSSLOT", "R11.5");
  (void)stage.redis(0, 1, {"SET k v"}, 3);
  expect_text(stage, stage.ask(0, split_command({1})), "database 3 has keys", "R11.5");
  (void)stage.redis(0, 1, {"DEL k"}, 3);
  plan_split(stage, 0, {1});
  expect_text(stage, stage.redis(0, "MSET {b} 1 {c} 2"), "CROSSSLOT", "R11.4");
}

// n1 is down, so the plan stays open.
void open_plan(Stage& stage) {
  whole_shard(stage, 3);
  stage.kill(1);
  const LaterAnswer blocked = stage.begin(0, "BLPOP {a}list 0");
  plan_split(stage, 2, {2});
  stage.run(second);
  expect_answer(stage, blocked, "MOVED 15495 n2:6379", "R11.5");
  stage.expect_redis(0, "KEYS *", Words{kept_key});
  expect_text(stage, stage.ask(0, {wire::CommandCode::scan, 0, "", {""}, 10}), "[{b}]", "R11.4");
  expect_text(stage,
              stage.ask(0, redis_command(Words{"EVAL", "return redis.call('GET', '{a}')", "0"})),
              "belongs to another shard", "R11.4");
  for (const char* change : {"FLUSHALL", "FLUSHDB", "ACL SETUSER ann on"}) {
    expect_text(stage, stage.redis(0, change), "until the halves", "R11.5");
  }
  expect_text(stage, stage.ask(0, split_command({2}, "0-5")), "another split", "R11.5");
  stage.start(1);
  finish_split(stage, {0, 1, 2});
  stage.expect_redis(0, "FLUSHALL", wire::Ok{});
  stage.run(second);
  expect_owned(stage, 2, moved_key, "old");
}

void parent_token(Stage& stage) {
  whole_shard(stage, 2);
  plan_split(stage, 0, {1});
  const auto read_with = [&](const wire::Response& earlier) {
    const auto answer =
        ask(stage.cluster(), 1,
            wire::Request{.token = earlier.token,
                          .op_id = {},
                          .commands = {{wire::CommandCode::get, 0, moved_key, {}, 0}},
                          .shard = earlier.shard});
    return answer ? answer->results.front() : wire::Nil{};
  };
  stage.run(second);
  const auto of_sibling =
      ask(stage.cluster(), 0, {wire::CommandCode::set, 0, kept_key, {"new"}, 0});
  expect_text(stage, read_with(*of_sibling), "not one of shard s2", "R11.4");
  wire::Response of_parent = *of_sibling;  // as if that write had come just before `part`
  of_parent.shard = stage.view(0).shard->claim.ancestors.at(0);
  expect_text(stage, read_with(of_parent), "\"old\"", "R11.4");
}

constexpr std::array of_shards = {
    Scenario{"joiner_of_two_shards",
             "a node that names two shards in --join becomes a member of one",
             joiner_of_two_shards},
    Scenario{"lost_shard", "the slots of a dead shard stay taken until the operator forgets it",
             lost_shard},
    Scenario{"protected_claim", "neither a flush nor a client changes the claim", protected_claim},
    Scenario{"two_wiped_members", "empty nodes with --join claim no slots by themselves",
             two_wiped_members},
    Scenario{"first_shard", "shard init changes no reply, and the first plan needs a confirmation",
             first_shard},
    Scenario{"open_plan", "after the plan foreign keys are invisible, and flushes and users wait",
             open_plan},
    Scenario{"parent_token",
             "the token of a parent holds in its child, and that of a sibling is refused",
             parent_token},
};

}  // namespace

std::span<const Scenario> scenarios_of_shards() { return of_shards; }

}  // namespace starling::sim
