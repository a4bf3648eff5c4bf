// Requests for strong keys: batches, forwarding, WATCH, blocking and TTLs (R10.2 to R10.5).
#include <array>

#include "server/replica/checkpoint/counter_tombstones.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/checkers/linearizability.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/strong_stage.h"

namespace starling::sim {
namespace {

wire::Result run_script(Stage& stage, NodeIndex node, const std::string& script) {
  return stage.ask(node, redis_command(Words{"EVAL", script, "0"}));
}

LaterAnswer begin_on(Stage& stage, NodeIndex node, std::uint64_t connection,
                     const std::vector<std::string>& lines) {
  wire::Request request;
  request.id = connection;
  for (const std::string& line : lines) {
    request.commands.push_back(redis_command(line));
  }
  auto answer = std::make_shared<std::optional<wire::Response>>();
  stage.cluster().request(node, std::move(request),
                          [answer](const wire::Response& response) { *answer = response; });
  return answer;
}

void checker_finds_stale_read(Stage& stage) {
  std::vector<KeyOperation> history{{"k", 0, 1, "ok", {"SET", "a"}},
                                    {"k", 2, UINT64_MAX, std::nullopt, {"SET", "b"}},
                                    {"k", 3, 4, "a", {"GET"}},
                                    {"k", 5, 6, "b", {"GET"}}};
  stage.expect(find_nonlinearizable(history).empty(), "I9", "a valid history is refused");
  history.push_back({"k", 7, 8, "a", {"GET"}});
  stage.expect(!find_nonlinearizable(history).empty(), "I9", "a stale read passes");
  stage.expect(
      !find_nonlinearizable({{"n", 0, 5, "1", {"INCR"}}, {"n", 1, 4, "1", {"INCR"}}}).empty(), "I9",
      "an ID that was given twice passes");
}

void undeclared_strong_key(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const NodeIndex follower = other_voter(leader);
  stage.expect_redis(leader, "SET s:lock a", wire::Ok{});
  stage.isolate(follower);
  stage.expect_redis(leader, "SET s:lock b", wire::Ok{});
  stage.run(second);
  expect_text(stage, run_script(stage, follower, "return redis.call('GET', 's:lock')"),
              "CLUSTERDOWN", "R10.2");
  const std::uint64_t before_us = stage.cluster().now_us();
  expect_text(stage, stage.redis(follower, "SET s:lock c"), "CLUSTERDOWN", "R10.4");
  stage.expect_redis(follower, "INCR visits", std::int64_t{1});
  stage.expect(stage.cluster().now_us() < before_us + 100 * ms, "R10.4", "the minority waits");
}

void mixed_request(Stage& stage) {
  const NodeIndex node = other_voter(strong_cluster(stage));
  // The failed script shares its batch with requests before and after it.
  const std::array good{stage.begin(node, "RPUSH s:list a"), stage.begin(node, "DEL s:list"),
                        stage.begin(node, "RPUSH s:list b")};
  wire::Request mixed;
  mixed.commands = {redis_command(
      Words{"EVAL", "redis.call('RPUSH', 's:list', 'x') redis.call('SET', 'plain', 1)", "0"})};
  const auto refused = std::make_shared<std::optional<wire::Response>>();
  stage.cluster().request(node, mixed, [=](const wire::Response& answer) { *refused = answer; });
  const auto last = stage.begin(node, "RPUSH s:list c");
  stage.run(second);
  expect_answer(stage, refused, "'s:list' of database 0 and the ordinary key 'plain'", "R10.2");
  expect_answer(stage, last, "2", "R10.3");
  stage.expect_redis(node, "LRANGE s:list 0 -1", Words{"b", "c"});
  stage.expect_redis(node, "EXISTS plain", std::int64_t{0});
}

void leader_without_majority(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  stage.expect_redis(leader, "SET s:k old", wire::Ok{});
  stage.cluster().network.drop([&](std::size_t from, std::size_t to, const wire::PeerMessage& one) {
    return (from == leader || to == leader) && std::holds_alternative<wire::Strong>(one);
  });
  const auto write = stage.begin(leader, "SET s:k lost");
  const auto read = stage.begin(leader, "GET s:k");
  stage.run(7 * second);
  expect_answer(stage, write, "CLUSTERDOWN", "R10.3");
  expect_answer(stage, read, "CLUSTERDOWN", "R10.3");
  drop_nothing(stage);
  stage.expect_redis(other_voter(leader), "GET s:k", std::string("old"));
}

void leader_dies_before_answer(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4);
  const NodeIndex caller = 3;
  const auto blocked = stage.begin(caller, "BLPOP s:queue 0");
  stage.run(100 * ms);
  stage.cluster().network.drop([&](std::size_t from, std::size_t to, const wire::PeerMessage& one) {
    return to == caller && (from == leader || std::holds_alternative<wire::Push>(one));
  });
  const auto counted = stage.begin(caller, "INCR s:id");
  stage.run(50 * ms);
  stage.kill(leader);
  stage.run(2500 * ms);  // the caller hears the new leader, and lacks the entries
  drop_nothing(stage);
  stage.run(2 * second);
  expect_answer(stage, counted, "1", "R10.4");
  stage.expect_redis(caller, "GET s:id", std::string("1"));
  stage.expect_redis(other_voter(leader), "RPUSH s:queue job", std::int64_t{1});
  stage.run(100 * ms);
  expect_answer(stage, blocked, "job", "R10.4");
}

void receipt_in_state_transfer(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage, 4, [](auto& c) { c.log_budget_bytes = 1; });
  const NodeIndex caller = 3;
  drop_entries(stage, std::nullopt, caller);
  stage.begin(caller, "INCR s:id");
  for (int round = 0; round < 2; ++round) {
    stage.run(500 * ms);
    for (NodeIndex voter = 0; voter < 3; ++voter) {
      stage.fill(voter, 3);
      stage.checkpoint(voter);
    }
  }
  stage.run(2 * second);
  stage.cluster().stop(leader);
  stage.run(300 * ms);
  drop_nothing(stage);
  stage.run(8 * second);
  stage.expect(stage.view(caller).state_syncs > 0, "scenario", "the caller needed no transfer");
  stage.expect_redis(caller, "GET s:id", std::string("1"));
}

void lock_protects_ordinary_keys(Stage& stage) {
  strong_cluster(stage, 5);
  const NodeIndex holder = 3;
  const NodeIndex next = 4;
  stage.expect_redis(holder, "SET s:lock holder", wire::Ok{});
  stage.cluster().network.drop([&](std::size_t from, std::size_t to, const wire::PeerMessage& one) {
    return std::holds_alternative<wire::Push>(one) && (from == holder || to == next);
  });
  stage.expect_redis(holder, "SET balance 5", wire::Ok{});
  const auto released = stage.begin(holder, "DEL s:lock");
  stage.run(500 * ms);
  expect_answer(stage, released, "nothing", "R10.3");
  drop_entries(stage, std::nullopt, next);
  stage.run(2 * second);
  expect_answer(stage, released, "1", "R10.3");
  const auto seen = stage.begin(next, "EXISTS s:lock");
  stage.run(500 * ms);
  expect_answer(stage, seen, "nothing", "R10.4");
  drop_nothing(stage);
  stage.run(second);
  expect_answer(stage, seen, "0", "R10.4");
  stage.expect_redis(next, "GET balance", std::string("5"));
}

void strong_retry_elsewhere(Stage& stage) {
  strong_cluster(stage);
  wire::Request request;
  request.op_id = OpId{7, 1};
  request.commands = {{wire::CommandCode::incr, 0, "s:id", {}, 1}};
  for (NodeIndex node = 0; node < 3; ++node) {
    const auto answer = ask(stage.cluster(), node, request);
    expect_text(stage, answer ? answer->results.front() : wire::Nil{}, "1", "R6.3");
  }
}

void two_execs_in_one_batch(Stage& stage) {
  const NodeIndex node = other_voter(strong_cluster(stage));
  stage.redis(node, 1, {"WATCH s:k"});
  stage.redis(node, 2, {"WATCH s:k"});
  const auto first = begin_on(stage, node, 1, {"PING", "SET s:k 1"});
  const auto second_exec = begin_on(stage, node, 2, {"PING", "SET s:k 2"});
  stage.run(100 * ms);
  expect_answer(stage, first, "ok", "R10.3");
  expect_answer(stage, second_exec, "nil", "R10.3");
  // A write before WATCH in the same batch is no change.
  stage.begin(node, "SET s:k 3");
  begin_on(stage, node, 1, {"WATCH s:k"});
  stage.run(100 * ms);
  const auto third = begin_on(stage, node, 1, {"PING", "SET s:k 4"});
  stage.run(100 * ms);
  expect_answer(stage, third, "ok", "R10.3");
}

void watch_at_lost_leader(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const NodeIndex node = other_voter(leader);
  stage.redis(node, 1, {"WATCH s:k"});
  stage.kill(leader);
  stage.expect_redis(node, "SET s:k other", wire::Ok{});
  const auto exec = begin_on(stage, node, 1, {"PING", "SET s:k mine"});
  stage.run(100 * ms);
  expect_answer(stage, exec, "nil", "R10.3");
}

void leader_with_clock_ahead(Stage& stage) {
  add_nodes(stage, 1);
  for (int more = 0; more < 2; ++more) {
    const NodeIndex node = stage.absent_node();
    stage.cluster().clock(node).skew_ms = 60'000;
    stage.start(node);
  }
  stage.expect(begin_strong_keys(stage.cluster(), {0}), "liveness", "the rule is not added");
  stage.expect_redis(0, "SET s:lock a NX PX 30000", wire::Ok{});
  stage.ask(0, voters_command(stage.cluster(), {1}));
  stage.run(28 * second);
  stage.expect_redis(2, "SET s:lock b NX", wire::Nil{});
  stage.run(6 * second);
  for (NodeIndex node = 0; node < 3; ++node) {
    stage.expect_redis(node, "DBSIZE", std::int64_t{0});  // the leader has deleted it
  }
  stage.expect_redis(2, "SET s:lock b NX", wire::Ok{});
}

void sole_voter(Stage& stage) {
  add_nodes(stage, 1);
  stage.expect(begin_strong_keys(stage.cluster(), {0}), "liveness", "the rule is not added");
}

void restart_after_removed_rule(Stage& stage) {
  sole_voter(stage);
  stage.kill(0);
  stage.run(60 * second);
  stage.start(0);
  stage.expect_redis(0, "SET s:session a PX 30000", wire::Ok{});
  stage.ask(0, rule_command("remove", "s:"));
  stage.kill(0);
  stage.start(0);
  stage.run(second);
  stage.expect_redis(0, "GET s:session", std::string("a"));
}

void sole_voter_restarts(Stage& stage) {
  sole_voter(stage);
  stage.expect_redis(0, "SET s:lock a PX 21000", wire::Ok{});
  for (int restart = 0; restart < 3; ++restart) {
    stage.run(7 * second);
    stage.cluster().stop(0);
    stage.run(300 * ms);
    stage.start(0);
  }
  stage.run(100 * ms);
  stage.expect_redis(0, "SET s:lock b NX PX 10000", wire::Ok{});
  for (int crash = 0; crash < 4; ++crash) {
    stage.run(5 * second);
    stage.kill(0);
    stage.start(0);
  }
  stage.expect_redis(0, "SET s:lock c NX", wire::Ok{});
}

void refused_setid(Stage& stage) {
  sole_voter(stage);
  stage.redis(0, "XADD s:stream 1-1 job first");
  stage.redis(0, "XADD s:stream 2-1 job second");
  stage.redis(0, "XGROUP CREATE s:stream g $");
  stage.run(second);
  stage.begin(0, "XGROUP SETID s:stream g 0");
  expect_text(stage,
              run_script(stage, 0,
                         "redis.call('XGROUP', 'SETID', 's:stream', 'g', '$') "
                         "redis.call('GET', 'ordinary')"),
              "nothing was written", "R10.2");
  expect_text(stage, stage.redis(0, "XREADGROUP GROUP g worker STREAMS s:stream >"), "first",
              "R10.3");
}

void deleted_strong_counter(Stage& stage) {
  strong_cluster(stage);
  stage.expect_redis(0, "INCR s:id", std::int64_t{1});
  stage.expect_redis(0, "DEL s:id", std::int64_t{1});
  for (int round = 0; round < 3; ++round) {
    stage.run(3 * second);
    stage.fill(1, 1);
    stage.checkpoint(1);
  }
  const auto snapshot = stage.cluster().disk(1).snapshot();
  stage.expect(
      !snapshot->scan(replica::tombstone_rows_begin(), replica::tombstone_rows_end())->valid(),
      "R9.2", "the tombstone of a strong counter stays");
}

void expiry_awaits_slow_commit(Stage& stage) {
  constexpr std::uint64_t counters = 100;
  sole_voter(stage);
  for (std::uint64_t i = 0; i < counters; ++i) {
    stage.redis(0, "HINCRBY s:hash " + std::to_string(i) + " 1");
  }
  stage.expect_redis(0, "PEXPIRE s:hash 300", std::int64_t{1});
  stage.hold_syncs(0);
  stage.run(500 * ms);
  const std::uint64_t visited = stage.view(0).cells_visited;
  stage.run(500 * ms);
  stage.expect(stage.view(0).cells_visited < visited + counters, "R4.4",
               "the leader reads an expired key again and again while a commit is slow");
  stage.cluster().hold_syncs(0, false);
  stage.run(second);
  stage.expect_redis(0, "DBSIZE", std::int64_t{0});
}

void flush_keeps_rules(Stage& stage) {
  const NodeIndex leader = strong_cluster(stage);
  const NodeIndex node = other_voter(leader);
  stage.expect_redis(node, "INCR s:id", std::int64_t{1});
  stage.expect_redis(node, "INCR visits", std::int64_t{1});
  const std::uint64_t internal = stage.cluster().replica(node).watched_keys().internal_writes();
  stage.expect_redis(node, "GET s:id", std::string("1"));
  stage.expect(internal == stage.cluster().replica(node).watched_keys().internal_writes(), "R10.1",
               "a batch makes the node read its users again");
  stage.expect_redis(node, "FLUSHALL", wire::Ok{});
  stage.expect_redis(node, "DBSIZE", std::int64_t{0});
  stage.checkpoint(node);
  stage.kill(node);
  stage.isolate(node);
  stage.start(node);
  expect_text(stage, stage.redis(node, "FLUSHDB"), "CLUSTERDOWN", "R10.1");
}

constexpr std::array of_strong_requests{
    Scenario{"checker_finds_stale_read", "the checker of linearizability refuses wrong histories",
             checker_finds_stale_read},
    Scenario{"undeclared_strong_key",
             "a minority serves no strong key, even to a script, and serves all others",
             undeclared_strong_key},
    Scenario{"mixed_request", "a request with both kinds of keys leaves nothing in its batch",
             mixed_request},
    Scenario{"leader_without_majority", "nobody sees the writes of a batch that is lost",
             leader_without_majority},
    Scenario{"leader_dies_before_answer",
             "a write at a leader that dies runs once, and a blocked client goes on waiting",
             leader_dies_before_answer},
    Scenario{"receipt_in_state_transfer", "a call whose receipt was passed over is not repeated",
             receipt_in_state_transfer},
    Scenario{"lock_protects_ordinary_keys", "the next holder of a lock sees ordinary writes",
             lock_protects_ordinary_keys},
    Scenario{"strong_retry_elsewhere", "a native retry of a strong write has no second effect",
             strong_retry_elsewhere},
    Scenario{"two_execs_in_one_batch", "WATCH follows the order within a batch",
             two_execs_in_one_batch},
    Scenario{"watch_at_lost_leader", "EXEC fails if the leader of its WATCH is gone",
             watch_at_lost_leader},
    Scenario{"leader_with_clock_ahead", "a lock keeps its TTL at a leader whose clock is ahead",
             leader_with_clock_ahead},
    Scenario{"restart_after_removed_rule", "a key that was strong keeps its TTL over a restart",
             restart_after_removed_rule},
    Scenario{"sole_voter_restarts", "a TTL ends although its only voter restarts again and again",
             sole_voter_restarts},
    Scenario{"refused_setid", "a refused request of a batch does not move a consumer group",
             refused_setid},
    Scenario{"deleted_strong_counter", "the tombstone of a strong counter goes",
             deleted_strong_counter},
    Scenario{"expiry_awaits_slow_commit", "an expired key costs no work while it waits for a batch",
             expiry_awaits_slow_commit},
    Scenario{"flush_keeps_rules", "a flush is strong, and keeps the rules", flush_keeps_rules},
};

}  // namespace

std::span<const Scenario> scenarios_of_strong_requests() { return of_strong_requests; }

}  // namespace starling::sim
