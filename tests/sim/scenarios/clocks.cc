// Wrong clocks: they end no key early and win no later conflict.
#include <array>
#include <initializer_list>
#include <string>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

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

// Nobody has heard the process that wrote the deadline, so it counts by the earlier of two wall
// clocks. That clock is corrected when the deadline has already passed on the other.
void clock_joins_another(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.absent_node();
  (void)stage.redis(n0, "SET k v PX 20000");
  stage.run(5 * second);
  stage.kill(n0);
  stage.start(n0);
  stage.cluster().clock(n1).skew_ms = -300'000;
  stage.start(n1);
  stage.run(30 * second);
  stage.expect_redis(n0, "EXISTS k", wire::Result(std::int64_t{1}));
  stage.cluster().clock(n1).skew_ms = 0;
  stage.run(10 * second);
  stage.expect_redis(n0, "EXISTS k", wire::Result(std::int64_t{0}));
  stage.expect(stage.view(n0).expired_keys + stage.view(n1).expired_keys > 0, "TTL",
               "an expired key was not taken away");
}

// The clocks of n0 and n3 are ahead. They reach n1, but neither n4 nor the new process of n2. So
// the wall clock of the cluster is right at n1, and ahead at n0, which gets the deadline through
// n1.
void two_wall_clocks(Stage& stage) {
  const NodeIndex n0 = stage.node();
  (void)stage.node();
  const NodeIndex n2 = stage.node();
  const NodeIndex n3 = stage.node();
  const NodeIndex n4 = stage.node();
  stage.settle();
  stage.kill(n2);
  for (const NodeIndex ahead : {n0, n3}) {
    stage.cluster().clock(ahead).skew_ms = 300'000;
    for (const NodeIndex hidden : {n2, n4}) {
      stage.cluster().network.block(ahead, hidden);
      stage.cluster().network.block(hidden, ahead);
    }
  }
  stage.run(15 * second);
  stage.start(n2);
  stage.run(5 * second);
  (void)stage.redis(n2, "SET k v PX 60000");
  stage.run(30 * second);
  stage.expect_redis(n0, "EXISTS k", wire::Result(std::int64_t{1}));
  stage.run(35 * second);
  stage.expect_redis(n0, "EXISTS k", wire::Result(std::int64_t{0}));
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

// n1 is an hour ahead, and is the only peer of n0. Nodes that dial each other have two links for a
// moment; a process on a copied directory makes that moment last.
void wrong_clock_on_two_links(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  const NodeIndex copy = stage.absent_copy(n1);
  stage.cluster().clock(n1).skew_ms = stage.cluster().clock(copy).skew_ms = 3'600'000;
  stage.isolate(n2);
  stage.start(copy);
  stage.run(5 * second);
  stage.expect(contains_reason(stage.view(n0).degraded_reasons(), "identity"), "sim",
               "n0 has only one link: this scenario proves nothing");
  stage.set(n0, "k", "older");
  stage.run(2 * second);
  stage.set(n2, "k", "newer");
  stage.kill(copy);
  stage.heal();
  stage.run(5 * second);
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

void restart_with_skew(Stage& stage, NodeIndex node, std::int64_t skew_ms) {
  stage.kill(node);
  stage.cluster().clock(node).skew_ms = skew_ms;
  stage.start(node);
}

// Requires the key "k" with a TTL of 60 s, written at most 20 s ago.
void expect_whole_lifetime(Stage& stage, std::initializer_list<NodeIndex> nodes) {
  for (const std::int64_t exists : {1, 0}) {
    stage.run(35 * second);
    for (const NodeIndex node : nodes) {
      stage.expect_redis(node, "EXISTS k", wire::Result(exists));
    }
  }
}

// Starts the node with a wrong clock, which NTP then corrects.
void boot_with_skew(Stage& stage, NodeIndex node, std::int64_t skew_ms) {
  stage.cluster().clock(node).skew_ms = skew_ms;
  stage.start(node);
  stage.cluster().clock(node).skew_ms = 0;
  stage.run(3 * second);
}

// When n1 joins, no running process has heard the one that wrote.
void slow_boots_before_join(Stage& stage, std::int64_t skew_ms) {
  const NodeIndex n0 = stage.absent_node();
  const NodeIndex n1 = stage.absent_node();
  boot_with_skew(stage, n0, skew_ms);
  (void)stage.redis(n0, "SET k v PX 60000");
  stage.run(second);
  stage.kill(n0);
  boot_with_skew(stage, n0, skew_ms);
  restart_with_skew(stage, n0, 0);
  stage.start(n1);
  expect_whole_lifetime(stage, {n0, n1});
}

void slow_clock_before_join(Stage& stage) { slow_boots_before_join(stage, -600'000); }
// A node that is alone does not believe such a jump.
void far_jump_before_join(Stage& stage) { slow_boots_before_join(stage, -36'000'000); }

// The clock of n0 is slow through two starts, and is corrected only during the second.
void slow_clock_over_restart(Stage& stage) {
  const NodeIndex n0 = stage.absent_node();
  const NodeIndex n1 = stage.absent_node();
  stage.cluster().clock(n0).skew_ms = -600'000;
  stage.start(n0);
  (void)stage.redis(n0, "SET k v PX 60000");
  stage.run(3 * second);
  stage.kill(n0);
  boot_with_skew(stage, n0, -600'000);
  stage.start(n1);
  expect_whole_lifetime(stage, {n0, n1});
}

// The process that wrote has ended before n1 boots with a fast clock. Later n1 starts alone.
void fast_boot(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  (void)stage.redis(n1, "SET k v PX 60000");
  stage.settle();
  stage.kill(n1);
  restart_with_skew(stage, n0, 0);
  boot_with_skew(stage, n1, 600'000);
  stage.kill(n0);
  restart_with_skew(stage, n1, 0);
  stage.run(second);
  stage.expect_redis(n1, "EXISTS k", wire::Result(std::int64_t{1}));
  stage.start(n0);
  expect_whole_lifetime(stage, {n0, n1});
}

// n0 has booted ten hours behind, and n1 has confirmed its correction.
void confirmed_jump(Stage& stage) {
  const NodeIndex n0 = stage.absent_node();
  const NodeIndex n1 = stage.absent_node();
  boot_with_skew(stage, n0, -36'000'000);
  stage.start(n1);
  stage.run(5 * second);
  const std::int64_t now_ms = stage.cluster().expiry(n1).ms;
  stage.kill(n1);
  stage.run(5 * second);
  stage.forget(n0, n1, Stage::Force::yes);
  stage.run(second);
  (void)stage.redis(n0, "SET k v PXAT " + std::to_string(now_ms + 60'000));
  expect_whole_lifetime(stage, {n0});
}

// The earlier of two clocks is wrong, and is corrected while both nodes are down.
void slow_clock_corrected(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.absent_node();
  stage.cluster().clock(n1).skew_ms = -600'000;
  stage.start(n1);
  stage.run(5 * second);
  (void)stage.redis(n1, "SET k v PX 60000");
  stage.run(2 * second);
  stage.kill(n0);
  restart_with_skew(stage, n1, 0);
  stage.run(second);
  stage.expect_redis(n1, "EXISTS k", wire::Result(std::int64_t{1}));
  stage.start(n0);
  expect_whole_lifetime(stage, {n0, n1});
}

// The earlier of two clocks is right, and counts as slow only until the other is corrected.
void fast_clock_corrected(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.absent_node();
  stage.cluster().clock(n1).skew_ms = 600'000;
  stage.start(n1);
  stage.run(5 * second);
  (void)stage.redis(n0, "SET k v PX 60000");
  restart_with_skew(stage, n1, 0);
  stage.run(5 * second);
  restart_with_skew(stage, n0, 0);
  restart_with_skew(stage, n1, 0);
  expect_whole_lifetime(stage, {n0, n1});
}

void forgotten_clock(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.absent_node();
  stage.cluster().clock(n1).skew_ms = -600'000;
  stage.start(n1);
  stage.run(5 * second);
  stage.kill(n1);
  stage.run(5 * second);
  stage.forget(n0, n1, Stage::Force::yes);
  stage.run(second);
  (void)stage.redis(n0, "SET k v PXAT " + std::to_string(stage.cluster().expiry(n0).ms + 60'000));
  expect_whole_lifetime(stage, {n0});
}

// n1 returns with a clock that is 20 s behind, which becomes the time of the cluster.
void slow_clock_and_horizon(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.run(30 * second);
  const auto time_in = [&](NodeIndex node, std::string_view line) {
    const wire::Result id = stage.redis(node, line);
    const auto* const text = std::get_if<std::string>(&id);
    return text != nullptr ? std::stoull(*text) : 0;
  };
  const std::uint64_t horizon_ms = time_in(n0, "CRDT.HORIZON");
  restart_with_skew(stage, n1, -20'000);
  stage.run(2 * second);
  stage.expect(horizon_ms > 0 && time_in(n1, "XADD s * f v") >= horizon_ms, "R6.2",
               "a new entry lies below an earlier horizon");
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

// n1 dials n0 while n0 is frozen, and is gone when n0 reads its Hello.
void late_hello(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.kill(n1);
  stage.run(second);
  stage.cluster().pause(n0, 5 * second);
  stage.start(n1);
  stage.run(2 * second);
  stage.kill(n1);
  stage.run(5 * second);
  (void)stage.redis(n0, "SET k v PXAT " + std::to_string(stage.cluster().expiry(n0).ms + 300));
  stage.run(second);
  stage.expect_redis(n0, "EXISTS k", wire::Result(std::int64_t{0}));
}

constexpr std::array rows_of_clocks = {
    Scenario{"fast_clock", "one fast clock alone expires nothing", fast_clock},
    Scenario{"clock_behind", "keys live as long as their writer said, though a clock is set",
             clock_behind},
    Scenario{"clock_set_while_down", "a restart with another clock expires nothing early",
             clock_set_while_down},
    Scenario{"clock_joins_another", "a key is deleted when a corrected clock has ended it",
             clock_joins_another},
    Scenario{"two_wall_clocks", "a key lives on at a node that sees mostly wrong clocks",
             two_wall_clocks},
    Scenario{"one_clock_ahead",
             "the later write wins, though the clock of the earlier one is ahead", one_clock_ahead},
    Scenario{"clock_not_adopted",
             "a timestamp from a clock that is ahead pulls no other clock along",
             clock_not_adopted},
    Scenario{"wrong_clock_on_two_links", "a peer with two links has one vote for the time",
             wrong_clock_on_two_links},
    Scenario{"clock_once_ahead", "a clock that was once ahead wins no later conflicts",
             clock_once_ahead},
    Scenario{"slow_clock_before_join",
             "a new member learns of a slow clock whose process has ended", slow_clock_before_join},
    Scenario{"far_jump_before_join",
             "a clock counts as slow after a jump that its node does not believe",
             far_jump_before_join},
    Scenario{"slow_clock_corrected",
             "keys live on if a slow clock is corrected while all nodes are down",
             slow_clock_corrected},
    Scenario{"fast_clock_corrected", "keys end in time after a fast clock was corrected",
             fast_clock_corrected},
    Scenario{"slow_clock_over_restart",
             "a clock that turns out to be slow was so before the last restart",
             slow_clock_over_restart},
    Scenario{"late_hello", "a Hello that comes late does not set the cluster's time back",
             late_hello},
    Scenario{"fast_boot", "a boot with a fast clock ends no key early at a later start", fast_boot},
    Scenario{"confirmed_jump",
             "a jump that a member has confirmed holds when that member is forgotten",
             confirmed_jump},
    Scenario{"forgotten_clock", "the clock of a forgotten member is not the cluster's time",
             forgotten_clock},
    Scenario{"slow_clock_and_horizon",
             "a node that starts with a slow clock writes above the horizon",
             slow_clock_and_horizon},
    Scenario{"late_heartbeat", "a heartbeat that comes late moves no deadline", late_heartbeat},
};

}  // namespace

std::span<const Scenario> scenarios_of_clocks() { return rows_of_clocks; }

}  // namespace starling::sim
