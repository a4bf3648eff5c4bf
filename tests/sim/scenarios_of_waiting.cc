// Clients that wait for an element, and elements that arrive in other ways than by a push at the
// same node.
#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/scenarios.h"
#include "tests/sim/stage.h"

namespace starling::sim {
namespace {

using Answer = std::shared_ptr<std::optional<wire::Response>>;

void expect_served(Stage& stage, const std::vector<Answer>& clients) {
  for (std::size_t i = 0; i < clients.size(); ++i) {
    stage.expect(clients[i]->has_value(), "liveness",
                 "client " + std::to_string(i) + " waits beside an element");
  }
}

void pushed_elsewhere(Stage& stage) {
  const NodeIndex here = stage.node();
  const NodeIndex there = stage.node();
  stage.settle();
  for (const char* push : {"RPUSH q a b c", "ZADD q 1 a 1 b 1 c"}) {
    const char* wait = push[0] == 'R' ? "BLPOP q 0" : "BZPOPMIN q 0";
    const std::vector<Answer> clients{stage.begin(here, wait), stage.begin(here, wait),
                                      stage.begin(here, wait)};
    stage.run(10 * ms);
    (void)stage.redis(there, push);
    stage.run(100 * ms);
    expect_served(stage, clients);
    stage.run(second);
  }
}

void shared_by_distant_nodes(Stage& stage) {
  const std::array nodes{stage.node(), stage.node(), stage.node()};
  stage.settle();
  stage.cluster().network.weather.delay_min_us = 40 * ms;
  stage.cluster().network.weather.delay_max_us = 42 * ms;
  stage.run(2 * second);  // the nodes measure the new delay
  // A node learns of other takers only once it takes from the key itself.
  for (std::size_t turn = 0; turn < 2 * nodes.size(); ++turn) {
    const NodeIndex node = nodes.at(turn % nodes.size());
    const Answer client = stage.begin(node, "BLPOP q 0");
    stage.run(10 * ms);
    (void)stage.redis(node, "RPUSH q first");
    stage.run(400 * ms);
    expect_served(stage, {client});
  }
  std::array<Answer, nodes.size()> clients;
  for (int job = 0; job < 12; ++job) {
    for (const NodeIndex node : nodes) {
      if (!clients.at(node) || clients.at(node)->has_value()) {
        clients.at(node) = stage.begin(node, "BLPOP q 0");
      }
    }
    (void)stage.redis(nodes[0], "RPUSH q job");
    stage.run(400 * ms);
    const auto takers = std::ranges::count_if(clients, [](auto& one) { return one->has_value(); });
    stage.expect(takers == 1, "sharing", std::to_string(takers) + " clients have got one element");
  }
}

void came_with_a_state(Stage& stage) {
  const NodeIndex n0 = stage.node([](replica::Config& config) { config.log_budget_bytes = 0; });
  const NodeIndex n1 = stage.node();
  stage.settle();
  const Answer client = stage.begin(n1, "BLPOP q 0");
  stage.isolate(n1);
  (void)stage.redis(n0, "RPUSH q job");
  stage.run(2 * second);  // until everything is synced
  stage.checkpoint(n0);
  stage.run(2 * second);
  stage.kill(n0);
  stage.start(n0);
  stage.heal();
  stage.settle();
  stage.run(second);
  stage.expect(stage.view(n1).state_syncs > 0, "sim",
               "n1 was healed by a log: this scenario proves nothing");
  expect_served(stage, {client});
}

// A client keeps the value that it has read, and the node tells it when the value is old.
void copies_of_clients(Stage& stage) {
  constexpr replica::TrackedKeys::Reader client = 1;
  const NodeIndex here = stage.node([](replica::Config& config) { config.log_budget_bytes = 0; });
  const NodeIndex there = stage.node([](replica::Config& config) { config.log_budget_bytes = 0; });
  stage.settle();
  const auto expect_old = [&](const char* after) {
    const auto changes = stage.cluster().replica(here).tracked_keys().take();
    stage.expect(changes.everything || changes.read.size() == 1, "tracking",
                 "a client is not told that its copy is old after " + std::string(after));
    stage.cluster().replica(here).tracked_keys().remember({0, "k"}, client);
  };
  stage.cluster().replica(here).tracked_keys().remember({0, "k"}, client);
  (void)stage.redis(there, "SET k 1 PX 4000");
  stage.settle();
  expect_old("a write of another node");
  stage.run(5 * second);
  expect_old("the deadline of the key");
  stage.isolate(here);
  (void)stage.redis(there, "SET k 2");
  stage.run(2 * second);
  stage.checkpoint(there);
  stage.run(2 * second);
  stage.kill(there);
  stage.start(there);
  stage.heal();
  stage.settle();
  stage.run(second);
  stage.expect(stage.view(here).state_syncs > 0, "sim",
               "the node was healed by a log: this scenario proves nothing");
  expect_old("a state transfer");
}

constexpr std::array of_waiting = {
    Scenario{"pushed_elsewhere",
             "elements pushed at one node reach clients that wait at another within 100 ms",
             pushed_elsewhere},
    Scenario{"shared_by_distant_nodes",
             "of the clients that wait at three nodes 40 ms apart, one gets each element",
             shared_by_distant_nodes},
    Scenario{"came_with_a_state", "a client gets an element that came by state transfer",
             came_with_a_state},
    Scenario{"copies_of_clients",
             "a client that keeps a value hears of writes elsewhere, expiry and state transfer",
             copies_of_clients},
};

}  // namespace

std::span<const Scenario> scenarios_of_waiting() { return of_waiting; }

}  // namespace starling::sim
