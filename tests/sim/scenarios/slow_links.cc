// Links that are long or narrow: no byte crosses them twice, and their delay moves no clock.
#include <array>
#include <string>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

constexpr std::uint64_t value_bytes = 200'000;
constexpr std::uint64_t values = 20;

void make_narrow(Stage& stage, std::uint64_t bytes_per_second) {
  SimNetwork::Weather& weather = stage.cluster().network.weather;
  weather.delay_min_us = weather.delay_max_us = 150 * ms;
  weather.bytes_per_second = bytes_per_second;
}

// The values are random, so that compression does not shorten them.
void write_values(Stage& stage, NodeIndex node) {
  Random random(1);
  for (std::uint64_t i = 0; i < values; ++i) {
    std::string value(value_bytes, '\0');
    for (char& byte : value) {
      byte = static_cast<char>(random.below(256));
    }
    stage.set(node, "k" + std::to_string(i), value);
  }
}

// Starts the node, and checks that it gets the values in the time and the bytes of one copy.
void expect_one_copy(Stage& stage, NodeIndex node) {
  constexpr std::uint64_t bytes_per_second = 100'000;
  constexpr std::uint64_t max_bytes = values * value_bytes * 5 / 4;
  make_narrow(stage, bytes_per_second);
  const std::uint64_t before = stage.cluster().network.bytes();
  stage.start(node);
  stage.run(max_bytes / bytes_per_second * second);
  const std::uint64_t sent = stage.cluster().network.bytes() - before;
  stage.expect(sent <= max_bytes, "R6.1",
               std::to_string(sent) + " bytes were sent for values of " +
                   std::to_string(values * value_bytes));
  stage.expect_redis(node, "DBSIZE", wire::Result(std::int64_t{values}));
}

// The process that wrote the entries has ended, so nobody pushes them.
void pull_over_narrow_link(Stage& stage) {
  const NodeIndex n0 = stage.node();
  write_values(stage, n0);
  stage.kill(n0);
  stage.start(n0);
  expect_one_copy(stage, stage.absent_node());
}

void push_over_narrow_link(Stage& stage) {
  write_values(stage, stage.node());
  expect_one_copy(stage, stage.absent_node());
}

void state_over_narrow_link(Stage& stage) {
  const NodeIndex n0 = stage.node();
  write_values(stage, n0);
  stage.run(2 * second);  // until everything is synced
  stage.checkpoint(n0);
  stage.run(2 * second);
  stage.kill(n0);  // the latest entries are also in memory
  stage.start(n0);
  const NodeIndex n1 = stage.absent_node();
  expect_one_copy(stage, n1);
  stage.expect(stage.view(n1).state_syncs == 1, "sim", "n1 has not copied the state once");
}

// After 15 s, the heartbeats of n0 are more than 10 s late.
void heartbeats_in_a_queue(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  (void)stage.redis(n0, "SET session v PX 15000");
  make_narrow(stage, 200'000);
  stage.run(second);
  write_values(stage, n0);
  stage.run(13 * second);
  stage.expect_redis(n1, "EXISTS session", wire::Result(std::int64_t{1}));
  for (int i = 0; i < 10; ++i) {
    stage.run(1200 * ms);
    stage.expect_redis(n1, "EXISTS session", wire::Result(std::int64_t{0}));
    for (const std::string& reason : stage.view(n1).degraded_reasons()) {
      stage.expect(!reason.contains("clock"), "R6.2", "n1 says that " + reason);
    }
  }
}

constexpr std::array of_slow_links = {
    Scenario{"pull_over_narrow_link", "a pull is not repeated while its answer is on the link",
             pull_over_narrow_link},
    Scenario{"push_over_narrow_link", "entries are not pulled while their push is on the link",
             push_over_narrow_link},
    Scenario{"state_over_narrow_link", "a slice of a state is sent once, however long it takes",
             state_over_narrow_link},
    Scenario{"heartbeats_in_a_queue",
             "heartbeats that wait behind entries move no deadline and show no wrong clock",
             heartbeats_in_a_queue},
};

}  // namespace

std::span<const Scenario> scenarios_of_slow_links() { return of_slow_links; }

}  // namespace starling::sim
