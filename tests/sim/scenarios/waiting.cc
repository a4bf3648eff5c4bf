// Clients that wait for an element, and elements that arrive in other ways than by a push at the
// same node.
#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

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
  std::array<Answer, nodes.size()> clients;
  for (int job = 0; job < 12; ++job) {
    for (const NodeIndex node : nodes) {
      if (!clients.at(node) || clients.at(node)->has_value()) {
        clients.at(node) = stage.begin(node, "BLPOP q 0");
      }
    }
    stage.run(10 * ms);
    (void)stage.redis(nodes.at(static_cast<std::size_t>(job) % nodes.size()), "RPUSH q job");
    stage.run(400 * ms);
    const auto takers = std::ranges::count_if(clients, [](auto& one) { return one->has_value(); });
    stage.expect(takers == 1, "sharing", std::to_string(takers) + " clients have got one element");
  }
}

void expect_element(Stage& stage, const Answer& client, const std::string& key,
                    const std::string& element) {
  expect_served(stage, {client});
  stage.expect(
      !client->has_value() || (*client)->results.front() == wire::Result(std::vector{key, element}),
      "order", "the only consumer has not got " + element + " of " + key);
}

void only_consumer(Stage& stage) {
  const std::array nodes{stage.node(), stage.node(), stage.node()};
  stage.settle();
  (void)stage.redis(nodes[0], "RPUSH q 0 1 2 3 4 5 6 7 8 9 10 11 x0 x1 x2 x3 x4 x5");
  stage.run(10 * ms);
  for (std::size_t move = 0; move < 6; ++move) {
    const NodeIndex here = nodes.at((move + 1) % nodes.size());
    const Answer first = stage.begin(here, move % 2 == 0 ? "BLPOP q 0" : "BLPOP q 0.001");
    stage.run(move % 2 == 0 ? 100 * ms : 10 * ms);
    expect_element(stage, first, "q", std::to_string(2 * move));
    (void)stage.redis(nodes.at(move % nodes.size()), "LREM q 0 x" + std::to_string(move));
    stage.run(5 * ms);
    const Answer next = stage.begin(here, "BLPOP q 0");
    stage.run(move == 0 ? 5 * ms : 100 * ms);  // at first no other node has taken anything
    expect_element(stage, next, "q", std::to_string(2 * move + 1));
  }
}

void keys_by_priority(Stage& stage) {
  const NodeIndex here = stage.node();
  const NodeIndex there = stage.node();
  stage.settle();
  (void)stage.redis(here, "RPUSH low a");
  (void)stage.redis(there, "RPUSH high b");
  stage.run(5 * ms);
  const Answer client = stage.begin(here, "BLPOP high low 0");
  stage.run(100 * ms);
  expect_element(stage, client, "high", "b");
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
    Scenario{
        "only_consumer",
        "the only consumer gets a list in order while it moves, and other nodes remove elements",
        only_consumer},
    Scenario{"keys_by_priority",
             "a blocking pop takes from its first key, whichever node has pushed there",
             keys_by_priority},
    Scenario{"came_with_a_state", "a client gets an element that came by state transfer",
             came_with_a_state},
    Scenario{"copies_of_clients",
             "a client that keeps a value hears of writes elsewhere, expiry and state transfer",
             copies_of_clients},
};

}  // namespace

std::span<const Scenario> scenarios_of_waiting() { return of_waiting; }

}  // namespace starling::sim
