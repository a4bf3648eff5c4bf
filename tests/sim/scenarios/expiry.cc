// Deadlines of keys and fields, and the deletes that follow them (R4.4).
#include <array>
#include <functional>
#include <string>
#include <vector>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/two_sides.h"

namespace starling::sim {
namespace {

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

// n0 increments counters just before their deadline. Another node once deleted them before these
// increments arrived. They survived without a deadline, and a rate limiter refused its user for
// ever.
void increment_before_the_deadline(Stage& stage) {
  const NodeIndex n0 = stage.node();
  (void)stage.node();
  (void)stage.node();
  stage.settle();
  stage.cluster().network.slow(n0, 80 * ms);
  constexpr int keys = 9;  // each node ranks first for some
  for (int i = 0; i < keys; ++i) {
    const std::string key = "n" + std::to_string(i);
    (void)stage.redis(n0, "SET " + key + " 0 PX 2000");
    const auto told = stage.redis(n0, "PTTL " + key);
    const auto* left = std::get_if<std::int64_t>(&told);  // null after a violation
    stage.run(left != nullptr && *left > 30 ? static_cast<std::uint64_t>(*left - 30) * ms : 0);
    stage.expect_redis(n0, "INCRBY " + key + " 1", wire::Result(std::int64_t{1}));
  }
  stage.run(5 * second);
  stage.expect_redis(n0, "DBSIZE", wire::Result(std::int64_t{0}));
}

// The key seems to have expired at b, and a has renewed it.
void delete_of_a_hidden_key(Stage& stage) {
  TwoSides two(stage, {"SET session me PX 10000"});
  two.a_answers("PEXPIRE session 3600000", 1);
  stage.run(12 * second);
  two.b_answers("DEL session", 0);
  two.agree("EXISTS session", 0);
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
  const NodeIndex n0 = stage.node([](replica::Config& config) {
    config.whole_object_rows = 2;
    config.memory_bytes = 32'000;
  });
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
  stage.flood_memory(n0);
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

// The key ends with three cells: its deadline, that of the field, and the text.
void string_beside_field_deadline(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  (void)stage.redis(n0, "HSET k f v");
  stage.settle();
  stage.isolate(n1);
  (void)stage.redis(n1, "HPEXPIRE k 600000 FIELDS 1 f");
  (void)stage.redis(n0, "SET k text PX 600000");
  stage.heal();
  stage.settle();
  for (const NodeIndex node : {n0, n1}) {
    stage.checkpoint(node);
    stage.run(second);
    stage.expect_redis(node, "GET k", wire::Result(std::string("text")));
  }
}

// The third SET assumes that the running checkpoint stores the second deadline. The checker of
// disks finds the index row of the first one if it stays.
void renewed_during_failed_checkpoint(Stage& stage) {
  const NodeIndex node =
      stage.node([](replica::Config& config) { config.checkpoint_age = std::chrono::seconds(1); });
  (void)stage.redis(node, "SET k first PX 600000");
  stage.checkpoint(node);
  stage.cluster().delay_checkpoints(node, 20 * second);
  stage.cluster().disk(node).leave_no_room_for_checkpoints(true);
  (void)stage.redis(node, "SET k second PX 700000");
  stage.run(5 * second);
  (void)stage.redis(node, "SET k third PX 800000");
  stage.cluster().delay_checkpoints(node, 0);
  stage.run(20 * second);
  stage.expect(stage.view(node).checkpoint_failures > 0, "R5.2", "no checkpoint has failed");
  stage.cluster().disk(node).leave_no_room_for_checkpoints(false);
  stage.checkpoint(node);
  stage.expect_value(node, "k", "third");
}

// No index row names these keys: checkpoints fail, and then one takes minutes.
void expiry_without_checkpoints(Stage& stage) {
  const auto soon = [](replica::Config& config) {
    config.checkpoint_age = std::chrono::seconds(1);
  };
  const NodeIndex node = stage.node(soon);
  stage.cluster().disk(node).leave_no_room_for_checkpoints(true);
  const auto expect_on_time = [&](const std::string& key, std::uint64_t before) {
    (void)stage.redis(node, "SET " + key + " v PX 40000");
    stage.run(39 * second);
    stage.expect(stage.view(node).expired_keys == before, "R4.4", key + " is deleted too early");
    stage.run(2 * second);
    stage.expect(stage.view(node).expired_keys == before + 1, "R4.4",
                 "the delete of " + key + " waits for a checkpoint");
  };
  expect_on_time("live", 0);
  stage.expect(stage.view(node).checkpoint_failures > 0, "R5.2", "no checkpoint has failed");
  stage.cluster().delay_checkpoints(node, 200 * second);
  expect_on_time("frozen", 1);
  stage.cluster().delay_checkpoints(node, 0);
  stage.cluster().disk(node).leave_no_room_for_checkpoints(false);
  stage.run(200 * second);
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

constexpr std::array rows_of_expiry = {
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
    Scenario{"renewed_while_down", "a node that returns deletes no key whose deadline has moved",
             renewed_while_down},
    Scenario{"renewed_beyond_a_cut",
             "a node that is cut off deletes no key whose deadline has moved",
             renewed_beyond_a_cut},
    Scenario{"expiry_without_a_member",
             "expiry waits for a lost member only for a while, and not for one that has stopped",
             expiry_without_a_member},
    Scenario{"increment_before_the_deadline",
             "a write that is on its way at the deadline ends with its key",
             increment_before_the_deadline},
    Scenario{"delete_of_a_hidden_key", "DEL at a node that has missed a renewal deletes the key",
             delete_of_a_hidden_key},
    Scenario{"hidden_at_once", "reads hide expired keys and fields at once, and write nothing",
             hidden_at_once},
    Scenario{"field_deadline_on_disk",
             "a concurrent deadline of a field holds, also if only the disk has it",
             field_deadline_on_disk},
    Scenario{"string_beside_field_deadline",
             "a string that replaces a hash is read beside a concurrent deadline of a field",
             string_beside_field_deadline},
    Scenario{"renewed_during_failed_checkpoint",
             "a deadline that changes while a checkpoint fails leaves no old index row",
             renewed_during_failed_checkpoint},
    Scenario{"expiry_without_checkpoints",
             "keys are deleted on time while checkpoints fail or hang", expiry_without_checkpoints},
    Scenario{"write_after_expiry", "a write to an expired key deletes the old value first",
             write_after_expiry},
};

}  // namespace

std::span<const Scenario> scenarios_of_expiry() { return rows_of_expiry; }

}  // namespace starling::sim
