// Types, flushes, deadlines and clocks, where a scenario needs more than a row of semantics.txt can
// say: time, crashes, clocks, or several connections.
#include <array>
#include <string>

#include "tests/sim/door_command.h"
#include "tests/sim/scenarios.h"
#include "tests/sim/two_sides.h"

namespace starling::sim {
namespace {

// ---------------------------------------------------------------- whole keys

void string_beside_hyperloglog(Stage& stage) {
  TwoSides two(stage);
  two.a("SET k v");
  two.b("PFADD k x");
  const wire::Result as_string = two.b("GET k");
  two.agree("PFCOUNT k", 1);
  stage.expect_redis(two.node_a(), "GET k", as_string);
  stage.expect_redis(two.node_b(), "GET k", as_string);
}

void pfadd_large(Stage& stage) {
  std::string many = "PFADD h";
  for (int i = 0; i < 400; ++i) {
    many += " x" + std::to_string(i);
  }
  TwoSides two(stage, {"PFADD h y1"});
  two.a(many);
  two.b("PFADD h y2");
  two.heal();
  two.a_answers("PFADD h y1 y2", 0);
  two.b_answers(many, 0);
  two.a("PFADD h y3");
  two.agree("PFADD h y1 y2 y3", 0);
}

void watch_sees_changes(Stage& stage) {
  TwoSides two(stage, {"SET k 1"});
  (void)stage.redis(two.node_a(), 7, {"WATCH k"});
  two.b("SET k unseen");  // this node is cut off and does not see the write
  auto done = stage.redis(two.node_a(), 7, {"SET k 2", "SET l 2"});
  stage.expect(done.size() == 2, "spec", "a WATCH saw what its node has not seen");
  (void)stage.redis(two.node_a(), 7, {"WATCH k"});
  two.heal();
  done = stage.redis(two.node_a(), 7, {"SET k 3", "SET l 3"});
  stage.expect(done.size() == 1, "spec", "a WATCH missed what came from another node");
  two.agree("GET l", "2");
}

void flushall_write(Stage& stage) {
  TwoSides two(stage, {"SET k v", "SADD s seen", "INCRBY n 5", "ZADD z 1 seen"});
  two.a("FLUSHALL");
  two.b("SET k unseen");
  two.b("SADD s unseen");
  two.b("INCRBY n 2");
  two.b("ZINCRBY z 2 seen");
  two.agree("GET k", "unseen");
  two.agree("SMEMBERS s", Lines{"unseen"});
  two.agree("GET n", "2");
  two.agree("ZSCORE z seen", "2");
  two.agree("DBSIZE", 4);
}

void flushdb_spares_others(Stage& stage) {
  TwoSides two(stage, {"SET k v"});
  (void)stage.ask(two.node_a(), door_command("SET k w", 1));
  two.a("FLUSHDB");
  two.agree("DBSIZE", 0);
  stage.expect(stage.ask(two.node_b(), door_command("GET k", 1)) == wire::Result("w"), "spec",
               "FLUSHDB took away what is in another database");
}

// ---------------------------------------------------------------- conflicts

void expect_conflicts(Stage& stage, NodeIndex node, int wanted, const std::string& when) {
  const auto told = stage.ask(node, {wire::CommandCode::conflicts, 0, "", {}, 0});
  const auto* text = std::get_if<std::string>(&told);
  const std::string journal = text != nullptr ? *text : std::string();
  constexpr std::string_view loser = "\"lost\":";
  int lines = 0;
  for (auto at = journal.find(loser); at != std::string::npos; at = journal.find(loser, at + 1)) {
    ++lines;
  }
  stage.expect(lines == wanted, "journal",
               "the journal of a node has " + std::to_string(lines) + " lines instead of " +
                   std::to_string(wanted) + " " + when);
}

// Both nodes list the same losers, each once, and still have them after a crash.
void conflicts_are_noted(Stage& stage) {
  TwoSides two(stage);
  for (const char* line : {"SET k earlier", "HSET h f earlier", "ZADD z 1 earlier"}) {
    two.a(line);
  }
  for (const char* line : {"SET k later", "HSET h f later", "ZADD z 2 earlier", "SET alone x"}) {
    two.b(line);
  }
  two.heal();
  const auto check = [&](const char* when) {
    for (const NodeIndex node : {two.node_a(), two.node_b()}) {
      expect_conflicts(stage, node, 3, when);
    }
  };
  for (const NodeIndex node : {two.node_a(), two.node_b()}) {
    stage.checkpoint(node);
  }
  check("after a checkpoint");
  for (const NodeIndex node : {two.node_a(), two.node_b()}) {
    stage.kill(node);
    stage.start(node);
  }
  stage.settle();
  check("after a crash");
}

// The checkpoint that had the line of a conflict fails. A later one must write the line, because
// the log before it is not replayed.
void conflict_in_failed_checkpoint(Stage& stage) {
  const NodeIndex other = stage.node();
  const NodeIndex node =
      stage.node([](replica::Config& config) { config.checkpoint_age = std::chrono::seconds(1); });
  stage.settle();
  stage.isolate(node);
  stage.cluster().disk(node).leave_no_room_for_checkpoints(true);
  stage.set(other, "k", "one");
  stage.set(node, "k", "another");
  stage.heal();
  stage.run(30 * second);
  stage.expect(stage.view(node).checkpoint_failures > 0, "R5.2", "no checkpoint has failed");
  stage.cluster().disk(node).leave_no_room_for_checkpoints(false);
  stage.checkpoint(node);
  stage.kill(node);
  stage.start(node);
  stage.settle();
  expect_conflicts(stage, node, 1, "after a failed checkpoint and a crash");
}

// A flush removes an undecided key. Its conflict must still be listed.
void flush_of_undecided(Stage& stage) {
  TwoSides two(stage);
  two.a("SET k earlier");
  two.b("SET k later");
  stage.checkpoint(two.node_b());
  stage.kill(two.node_b());
  stage.start(two.node_b());  // k is cold there when the concurrent write arrives
  two.heal();
  two.b_answers("GET k", "later");
  two.b("FLUSHALL");
  expect_conflicts(stage, two.node_b(), 1, "after a flush");
  stage.kill(two.node_b());
  stage.start(two.node_b());
  stage.settle();
  expect_conflicts(stage, two.node_b(), 1, "after a flush and a crash");
}

// ---------------------------------------------------------------- deadlines

// Each key has the deadline on which both sides agree, and lives until then.
void merged_deadlines(Stage& stage) {
  TwoSides two(stage, {"SET longer v", "SET timed old", "SET kept v PX 20000"});
  two.a("PEXPIRE longer 90000");
  two.a("SET timed earlier PX 3000");
  two.a("PERSIST kept");
  two.b("PEXPIRE longer 3000");
  two.b("SET timed later");
  two.b("PEXPIRE kept 2000");
  two.agree("GET timed", "later");
  stage.run(25 * second);
  two.agree("GET longer", "v");
  two.agree("EXISTS timed", 0);
  two.agree("GET kept", "v");
}

// Node a is down when its keys end, and b has never heard of them. When a returns, the deadlines
// and the values of b meet before any node has deleted the keys.
void written_after_deadline(Stage& stage) {
  TwoSides two(stage);
  constexpr int keys = 6;  // each node ranks first for some
  const auto for_keys = [](const auto& use) {
    for (int i = 0; i < keys; ++i) {
      use(std::to_string(i));
    }
  };
  for_keys([&](const std::string& i) {
    two.a("SET s" + i + " old PX 3000");
    two.a("SADD c" + i + " old");
    two.a("PEXPIRE c" + i + " 3000");
  });
  stage.run(second);
  stage.kill(two.node_a());
  stage.run(6 * second);
  for_keys([&](const std::string& i) {
    two.b("SET s" + i + " new");
    two.b("SADD c" + i + " new");
  });
  stage.heal();
  stage.start(two.node_a());
  for (const std::uint64_t pause : {second / 10, 15 * second}) {
    stage.run(pause);
    for_keys([&](const std::string& i) {
      two.agree("GET s" + i, "new");
      two.agree("PTTL s" + i, -1);
      two.agree("SISMEMBER c" + i + " new", 1);
    });
  }
}

// If the key holds two types, expiry also deletes the hidden one.
void expiry_of_two_types(Stage& stage) {
  TwoSides two(stage);
  two.a("SADD k e");
  two.b("HSET k f 1");
  two.agree("TYPE k", "hash");
  two.a("PEXPIRE k 2000");
  two.heal();
  stage.run(5 * second);
  two.agree("EXISTS k", 0);
  two.a("SADD k new");
  two.agree("SMEMBERS k", Lines{"new"});
  two.agree("DBSIZE", 1);
}

// A key with two types makes PEXPIRE a long command, whose pauses outlast the new deadline. The
// command must still write a deadline and not delete the key, because a concurrent PERSIST wins
// only over a deadline.
void deadline_in_turns(Stage& stage) {
  stage.cluster().in_turns =
      InTurns{.long_cells = 2, .ops_per_part = 100, .longest_pause_us = 100 * ms};
  constexpr std::uint64_t keys = 10;  // the pauses are random
  TwoSides two(stage);
  for (std::uint64_t i = 0; i < keys; ++i) {
    two.a("SADD k" + std::to_string(i) + " a b c");
    two.b("HSET k" + std::to_string(i) + " f 1 g 2");
  }
  two.heal();
  for (std::uint64_t i = 0; i < keys; ++i) {
    two.a_answers("PEXPIRE k" + std::to_string(i) + " 1", 1);
  }
  stage.run(5 * second);
  two.agree("DBSIZE", 0);
  stage.expect(stage.view(0).expired_keys + stage.view(1).expired_keys >= keys, "0008",
               "PEXPIRE has deleted a key, because time passed while it ran");
}

// SET over two types is a long command. Its entry has the old deadline and then the new one, which
// counts from the first turn. The judge once found no turn that gives both, and took the last.
void deadline_replaced_in_turns(Stage& stage) {
  stage.cluster().in_turns =
      InTurns{.long_cells = 2, .ops_per_part = 100, .longest_pause_us = 1'500 * ms};
  constexpr std::uint64_t keys = 10;  // the pauses are random
  TwoSides two(stage);
  for (std::uint64_t i = 0; i < keys; ++i) {
    two.a("SADD k" + std::to_string(i) + " a b c");
    two.b("HSET k" + std::to_string(i) + " f 1 g 2");
    two.a("PEXPIRE k" + std::to_string(i) + " 600000");
  }
  two.heal();
  for (std::uint64_t i = 0; i < keys; ++i) {
    two.a("SET k" + std::to_string(i) + " v PX 10000");
  }
  stage.run(20 * second);
  two.agree("DBSIZE", 0);
}

// A fast clock alone neither hides nor deletes keys.
void fast_clock(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.cluster().clock(n1).skew_ms = 3'600'000;
  (void)stage.redis(n0, "SET k v PX 60000");
  stage.settle();
  stage.run(5 * second);
  stage.expect_redis(n1, "GET k", wire::Result("v"));
  stage.expect_redis(n0, "GET k", wire::Result("v"));
  stage.run(60 * second);
  stage.expect_redis(n0, "EXISTS k", wire::Result(std::int64_t{0}));
  stage.expect(stage.view(n0).expired_keys + stage.view(n1).expired_keys == 1, "TTL",
               "an expired key was not taken away by exactly one node");
}

// The clock of n1 is a minute behind, and is set right while the keys live.
void clock_behind(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.absent_node();
  const NodeIndex n2 = stage.node();
  stage.cluster().clock(n1).skew_ms = -60'000;
  stage.start(n1);
  stage.settle();
  (void)stage.redis(n0, "SET a v PX 30000");
  (void)stage.redis(n1, "SET b v PX 30000");
  const auto expect_both = [&](std::int64_t there) {
    for (const NodeIndex node : {n0, n1, n2}) {
      stage.expect_redis(node, "EXISTS a", wire::Result(there));
      stage.expect_redis(node, "EXISTS b", wire::Result(there));
    }
  };
  stage.run(10 * second);
  expect_both(1);
  stage.cluster().clock(n1).skew_ms = 0;
  stage.run(10 * second);
  expect_both(1);
  stage.run(15 * second);
  expect_both(0);
}

// No node can know which of two clocks is right, and n1 restarts after its clock was set.
void clock_set_while_down(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.absent_node();
  stage.cluster().clock(n1).skew_ms = -60'000;
  stage.start(n1);
  stage.settle();
  (void)stage.redis(n1, "SET a v PX 30000");
  stage.settle();
  stage.kill(n1);
  stage.cluster().clock(n1).skew_ms = 0;
  stage.start(n1);
  stage.run(15 * second);
  stage.expect_redis(n0, "EXISTS a", wire::Result(std::int64_t{1}));
  stage.expect_redis(n1, "EXISTS a", wire::Result(std::int64_t{1}));
  stage.run(20 * second);
  stage.expect_redis(n0, "EXISTS a", wire::Result(std::int64_t{0}));
  stage.expect_redis(n1, "EXISTS a", wire::Result(std::int64_t{0}));
}

// n1 knows the first deadlines of three keys. n0 moves two of them while `lose` keeps n1 away.
void renew_without_n1(Stage& stage, const std::function<void(NodeIndex)>& lose) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node([](replica::Config& config) { config.window_bytes = 1000; });
  for (const char* line : {"SET lock me PX 5000", "SET cart 1 PX 5000", "SET old 1 PX 5000"}) {
    (void)stage.redis(n0, line);
  }
  stage.settle();
  lose(n1);
  stage.fill(n0, 300);
  (void)stage.redis(n0, "PEXPIRE lock 3600000");
  (void)stage.redis(n0, "PERSIST cart");
  stage.run(20 * second);
  stage.expect_redis(n0, "EXISTS old", wire::Result(std::int64_t{0}));
}

void expect_renewed(Stage& stage) {
  stage.run(10 * second);
  for (const NodeIndex node : {0, 1}) {
    stage.expect_value(node, "lock", "me");
    stage.expect_value(node, "cart", "1");
    stage.expect_redis(node, "DBSIZE", wire::Result(std::int64_t{302}));
  }
}

// A node once deleted such keys on all members, in the moment between Hello and its catching up.
void renewed_while_down(Stage& stage) {
  renew_without_n1(stage, [&](NodeIndex n1) { stage.kill(n1); });
  stage.start(1);
  expect_renewed(stage);
}

void renewed_beyond_a_cut(Stage& stage) {
  renew_without_n1(stage, [&](NodeIndex n1) { stage.isolate(n1); });
  stage.heal();
  expect_renewed(stage);
}

void expiry_without_a_member(Stage& stage) {
  const NodeIndex n0 =
      stage.node([](replica::Config& config) { config.expiry_wait = std::chrono::seconds(20); });
  const NodeIndex n1 = stage.node();
  const auto expect_deleted = [&](std::uint64_t keys, const char* otherwise) {
    stage.expect(stage.view(n0).expired_keys == keys, "R4.4", otherwise);
  };
  stage.settle();
  stage.cluster().stop(n1);
  (void)stage.redis(n0, "SET a v PX 2000");
  stage.run(4 * second);
  expect_deleted(1, "expiry waits for a member that has stopped in order");
  stage.start(n1);
  stage.settle();
  stage.kill(n1);
  (void)stage.redis(n0, "SET b v PX 2000");
  stage.run(15 * second);
  expect_deleted(1, "expiry does not wait for a member that is out of reach");
  stage.run(10 * second);
  expect_deleted(2, "expiry waits for longer than --expiry-wait");
}

void removed_from_the_index(Stage& stage) {
  const NodeIndex node = stage.node();
  std::vector<std::string> members;
  for (int i = 0; i < 200; ++i) {
    members.push_back("m" + std::to_string(i));
    (void)stage.redis(node, "ZADD z " + std::to_string(i) + " " + members.back());
  }
  stage.expect_redis(node, "ZRANGE z 0 -1", members);
  (void)stage.redis(node, "ZREM z m199");
  members.pop_back();
  stage.expect_redis(node, "ZRANGE z 0 -1", members);
}

// The clock of n1 is an hour ahead. It writes before n0 does, and neither node sees the other.
void one_clock_ahead(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  (void)stage.node();
  stage.cluster().clock(n1).skew_ms = 3'600'000;
  stage.settle();
  stage.isolate(n1);
  stage.set(n1, "k", "older");
  stage.run(2 * second);
  stage.set(n0, "k", "newer");
  stage.heal();
  stage.settle();
  stage.expect_value(n0, "k", "newer");
  stage.expect_value(n1, "k", "newer");
}

// n1 starts alone with a clock that is an hour ahead, and its write gets that time. n0 sees the
// write, n2 does not.
void clock_not_adopted(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  stage.kill(n1);
  stage.cluster().clock(n1).skew_ms = 3'600'000;
  stage.isolate(n1);
  stage.start(n1);
  stage.set(n1, "x", "from the future");
  stage.heal();
  stage.isolate(n2);
  stage.run(5 * second);
  stage.expect_value(n0, "x", "from the future");
  stage.set(n0, "k", "older");
  stage.run(2 * second);
  stage.set(n2, "k", "newer");
  stage.heal();
  stage.settle();
  stage.expect_value(n0, "k", "newer");
  stage.expect_value(n2, "k", "newer");
}

// n1 has once run with a clock that was ten years ahead.
void clock_once_ahead(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.kill(n1);
  stage.cluster().clock(n1).skew_ms = std::int64_t{3650} * 86'400'000;
  stage.isolate(n1);
  stage.start(n1);
  stage.set(n1, "x", "from the future");
  stage.kill(n1);
  stage.cluster().clock(n1).skew_ms = 0;
  stage.start(n1);
  stage.set(n1, "k", "older");
  stage.run(2 * second);
  stage.set(n0, "k", "newer");
  stage.heal();
  stage.settle();
  stage.expect_value(n0, "k", "newer");
  stage.expect_value(n1, "k", "newer");
}

// The last heartbeats that n0 gets before a cut are a second late.
void late_heartbeat(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.cluster().network.slow(n1, second);
  stage.run(second + 300 * ms);
  stage.isolate(n0);
  stage.cluster().network.slow(n1, 0);
  (void)stage.redis(n0, "SET k v PXAT " + std::to_string(stage.cluster().expiry(n0).ms + 300));
  stage.expect_value(n0, "k", "v");
  stage.run(500 * ms);
  stage.expect_redis(n0, "EXISTS k", wire::Result(std::int64_t{0}));
  stage.heal();
}

// An expired key, and a field that has ended, is hidden before any node has deleted it, and reads
// do not delete it.
void hidden_at_once(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.absent_node();
  (void)n1;
  (void)stage.redis(n0, "SET k v PX 1000");
  (void)stage.redis(n0, "HSET h f 1");
  (void)stage.redis(n0, "PEXPIRE h 1000");
  (void)stage.redis(n0, "HSET fields ends 1 stays 2");
  (void)stage.redis(n0, "HPEXPIRE fields 1000 FIELDS 1 ends");
  stage.cluster().disk(n0).set_full(true);  // no more entries, not even deletes by expiry
  stage.run(3 * second);
  const VersionVector before = stage.view(n0).applied;
  for (const char* line : {"EXISTS k", "EXISTS h", "HLEN h"}) {
    stage.expect_redis(n0, line, wire::Result(std::int64_t{0}));
  }
  stage.expect_redis(n0, "HLEN fields", wire::Result(std::int64_t{1}));
  stage.expect_redis(n0, "TYPE k", wire::Result("none"));
  stage.expect_redis(n0, "PTTL k", wire::Result(std::int64_t{-2}));
  stage.expect(stage.view(n0).applied == before, "TTL", "a read of an expired key wrote something");
  stage.cluster().disk(n0).set_full(false);
}

// The HSET of n1 removes only the deadline that it has seen. It reaches n0 while the other one is
// on disk there, and n0 once took the field for one without a deadline.
void field_deadline_on_disk(Stage& stage) {
  const NodeIndex n0 = stage.node([](replica::Config& config) { config.whole_object_rows = 2; });
  const NodeIndex n1 = stage.node();
  stage.settle();
  (void)stage.redis(n0, "HSET h f old a 1 b 2 c 3");
  (void)stage.redis(n0, "HPEXPIRE h 1000000 FIELDS 1 f");
  stage.settle();
  stage.isolate(n1);
  (void)stage.redis(n0, "HPEXPIRE h 600000 FIELDS 1 f");
  (void)stage.redis(n1, "HSET h f new");
  stage.checkpoint(n0);
  stage.kill(n0);
  stage.start(n0);
  stage.run(second);
  stage.expect_redis(n0, "HLEN h", wire::Result(std::int64_t{4}));
  stage.heal();
  stage.settle();
  for (const NodeIndex node : {n0, n1}) {
    stage.cluster().disk(node).set_full(true);  // so that no node deletes the field
  }
  stage.run(610 * second);
  for (const NodeIndex node : {n0, n1}) {
    stage.expect_redis(node, "HLEN h", wire::Result(std::int64_t{3}));
    stage.cluster().disk(node).set_full(false);
  }
}

// Expired content never mixes with new content, even if it was a counter or had another type.
void write_after_expiry(Stage& stage) {
  TwoSides two(stage, {"INCRBY n 5", "PEXPIRE n 1000", "SADD k old", "PEXPIRE k 1000"});
  const std::string sets = "abcdef";  // the other node is to delete about half of them
  for (const char set : sets) {
    (void)stage.redis(two.node_a(), std::string("SADD ") + set + " old");
    (void)stage.redis(two.node_a(), std::string("PEXPIRE ") + set + " 1000");
  }
  stage.cluster().disk(two.node_a()).set_full(true);
  stage.cluster().disk(two.node_b()).set_full(true);
  stage.run(2 * second);
  stage.cluster().disk(two.node_a()).set_full(false);
  for (const char set : sets) {
    (void)stage.redis(two.node_a(), std::string("SADD ") + set + " new");
    stage.expect_redis(two.node_a(), std::string("SMEMBERS ") + set,
                       wire::Result(std::vector<std::string>{"new"}));
  }
  stage.cluster().disk(two.node_b()).set_full(false);
  stage.expect_redis(two.node_a(), "INCRBY n 2", wire::Result(std::int64_t{2}));
  stage.expect_redis(two.node_a(), "HSET k f 1", wire::Result(std::int64_t{1}));
  two.agree("GET n", "2");
  two.agree("PTTL n", -1);
  two.agree("HGETALL k", Lines{"f", "1"});
}

constexpr std::array rows_of_keys = {
    Scenario{"string_beside_hyperloglog",
             "GET shows the HyperLogLog if it is newer than the string", string_beside_hyperloglog},
    Scenario{"pfadd_large",
             "PFADD || PFADD: each element counts once, if one side has the large form, too",
             pfadd_large},
    Scenario{"watch_sees_changes", "WATCH protects against the writes that this node has seen",
             watch_sees_changes},
    Scenario{"flushall_write", "FLUSHALL || write: only the values that FLUSHALL saw are deleted",
             flushall_write},
    Scenario{"flushdb_spares_others", "FLUSHDB deletes one database only", flushdb_spares_others},
    Scenario{"field_deadline_on_disk",
             "a concurrent deadline of a field holds, also if only the disk has it",
             field_deadline_on_disk},
    Scenario{"merged_deadlines", "a key lives until the deadline on which both sides agree",
             merged_deadlines},
    Scenario{"written_after_deadline", "a deadline does not end a key that was created after it",
             written_after_deadline},
    Scenario{"expiry_of_two_types", "expiry deletes all types under the key", expiry_of_two_types},
    Scenario{"deadline_in_turns", "a long command runs at one time, however long it pauses",
             deadline_in_turns},
    Scenario{"deadline_replaced_in_turns",
             "the time to live of a long SET counts from its first turn",
             deadline_replaced_in_turns},
    Scenario{"conflicts_are_noted", "a lost value is in the journals of both nodes, once",
             conflicts_are_noted},
    Scenario{"conflict_in_failed_checkpoint",
             "the journal keeps a line whose first checkpoint has failed",
             conflict_in_failed_checkpoint},
    Scenario{"flush_of_undecided",
             "FLUSHALL after a conflict on a key on disk: the journal keeps the line",
             flush_of_undecided},
    Scenario{"fast_clock", "one fast clock alone expires nothing", fast_clock},
    Scenario{"clock_behind", "keys live as long as their writer said, though a clock is set",
             clock_behind},
    Scenario{"clock_set_while_down", "a restart with another clock expires nothing early",
             clock_set_while_down},
    Scenario{"renewed_while_down", "a node that returns deletes no key whose deadline has moved",
             renewed_while_down},
    Scenario{"renewed_beyond_a_cut",
             "a node that is cut off deletes no key whose deadline has moved",
             renewed_beyond_a_cut},
    Scenario{"expiry_without_a_member",
             "expiry waits for a lost member only for a while, and not for one that has stopped",
             expiry_without_a_member},
    Scenario{"removed_from_the_index", "a removed member leaves the index of a large sorted set",
             removed_from_the_index},
    Scenario{"one_clock_ahead",
             "the later write wins, though the clock of the earlier one is ahead", one_clock_ahead},
    Scenario{"clock_not_adopted",
             "a timestamp from a clock that is ahead pulls no other clock along",
             clock_not_adopted},
    Scenario{"clock_once_ahead", "a clock that was once ahead wins no later conflicts",
             clock_once_ahead},
    Scenario{"late_heartbeat", "a heartbeat that comes late moves no deadline", late_heartbeat},
    Scenario{"hidden_at_once", "reads hide expired keys and fields at once, and write nothing",
             hidden_at_once},
    Scenario{"write_after_expiry", "a write to an expired key deletes the old value first",
             write_after_expiry},
};

}  // namespace

std::span<const Scenario> scenarios_of_keys() { return rows_of_keys; }

}  // namespace starling::sim
