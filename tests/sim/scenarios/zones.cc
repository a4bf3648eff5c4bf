// Nodes in zones prefer near sources, and gather the writes for distant members (R6.5).
#include <array>
#include <map>
#include <string>
#include <variant>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/scenarios/state_transfers.h"

namespace starling::sim {
namespace {

// Starts a node that is 40 ms away from all nodes of other zones.
NodeIndex node_in(Stage& stage, const std::string& zone, const Stage::Change& change = {}) {
  Cluster& cluster = stage.cluster();
  const NodeIndex node = stage.absent_node(change);
  cluster.config(node).zone = zone;
  for (NodeIndex other = 0; other < node; ++other) {
    cluster.network.set_distance(node, other, cluster.config(other).zone == zone ? 0 : 40 * ms);
  }
  stage.start(node);
  return node;
}

void compressing(replica::Config& config) { config.compresses_zones = true; }

void links_that_compress(Stage& stage) {
  std::map<std::pair<NodeIndex, NodeIndex>, int> switches;
  stage.cluster().network.drop([&](NodeIndex from, NodeIndex to, const wire::PeerMessage& one) {
    if (std::holds_alternative<wire::Compressed>(one)) {
      ++switches[{from, to}];
    }
    return false;
  });
  const NodeIndex eu1 = node_in(stage, "eu", compressing);
  const NodeIndex eu2 = node_in(stage, "eu", compressing);
  const NodeIndex us = node_in(stage, "us", compressing);
  node_in(stage, "ap");
  node_in(stage, "");
  stage.run(3 * second);
  stage.expect(switches.size() == 4 && switches.contains({eu1, us}) &&
                   switches.contains({us, eu1}) && switches.contains({eu2, us}) &&
                   switches.contains({us, eu2}),
               "R6.5", std::to_string(switches.size()) + " directions of links are compressed");
  stage.cluster().network.drop({});
}

void gathered_writes(Stage& stage) {
  const NodeIndex eu = node_in(stage, "eu", compressing);
  const NodeIndex us = node_in(stage, "us", compressing);
  const NodeIndex plain = node_in(stage, "ap");
  stage.run(3 * second);
  stage.cluster().replica(us).channels().listen("news");
  stage.set(us, "k", "v");
  stage.run(second);
  std::map<NodeIndex, std::size_t> pushes;
  std::size_t pushes_before_message = 0;
  stage.cluster().network.drop([&](NodeIndex from, NodeIndex to, const wire::PeerMessage& one) {
    pushes[to] += from == eu && std::holds_alternative<wire::Push>(one) ? 1 : 0;
    if (from == eu && to == us && std::holds_alternative<wire::Messages>(one)) {
      pushes_before_message = pushes[us];
    }
    return false;
  });
  const auto write = [&] {
    (void)stage.begin(eu, "INCR visits");
    stage.run(ms);
  };
  for (int i = 0; i < 100; ++i) {
    write();
  }
  stage.expect(pushes[us] <= 25 && pushes[plain] >= 95, "R6.5",
               "100 writes in 100 ms took " + std::to_string(pushes[us]) +
                   " pushes on a compressed link, and " + std::to_string(pushes[plain]) +
                   " on a plain one");
  stage.run(second);
  pushes.clear();
  write();
  stage.cluster().replica(eu).channels().publish("news", "9999 1", false);  // as Talk expects
  write();
  stage.expect(pushes_before_message == 2, "R6.5", "a published message overtakes a write");
  stage.cluster().replica(eu).hurry();
  write();
  stage.expect(pushes[us] == 3, "R6.5", "a write is gathered although a client waits for it");
  stage.cluster().network.drop({});
  stage.settle();
}

// Returns the members us, eu1 and eu2, whose logs lack the first writes. New nodes join us.
std::array<NodeIndex, 3> zones_without_logs(Stage& stage) {
  const std::array nodes{node_in(stage, "us", small_slices), node_in(stage, "eu", small_slices),
                         node_in(stage, "eu", small_slices)};
  stage.run(2 * second);
  stage.fill(nodes[0], 80);
  for (const NodeIndex node : nodes) {
    cut_log(stage, node);
  }
  stage.run(20 * second);
  stage.settle();
  return nodes;
}

// Runs until the node has begun a state transfer, and returns the source.
NodeIndex await_source(Stage& stage, NodeIndex node) {
  for (int turns = 0; turns < 3000 && !stage.view(node).state_sync; ++turns) {
    stage.run(ms);
  }
  const auto transfer = stage.view(node).state_sync;
  stage.expect(transfer.has_value(), "R6.5", "a new node has no source after 3 s");
  return transfer ? std::stoul(transfer->name.substr(1)) : 0;
}

void join_through_other_zone(Stage& stage) {
  const auto [us, eu1, eu2] = zones_without_logs(stage);
  const NodeIndex joiner = node_in(stage, "eu");
  const NodeIndex source = await_source(stage, joiner);
  stage.expect(source != us, "R6.5", "a new node copies from another zone, beside near members");
  stage.kill(eu1);
  stage.kill(eu2);
  stage.run(90 * second);
  stage.expect_value(joiner, "filler0", "x");
}

void own_zone_unreachable(Stage& stage) {
  const auto [us, eu1, eu2] = zones_without_logs(stage);
  stage.kill(eu1);
  stage.kill(eu2);
  const NodeIndex joiner = node_in(stage, "eu");
  stage.expect(await_source(stage, joiner) == us, "R6.5", "the source is not the running member");
  stage.run(30 * second);
  stage.expect_value(joiner, "filler0", "x");
}

// The reader misses the write of a member that then dies. After its pause, it hears from a near and
// a distant member at once that they have the write.
void backlog_of_dead_writer(Stage& stage) {
  const NodeIndex far = node_in(stage, "us");
  const NodeIndex near = node_in(stage, "eu");
  const NodeIndex reader = node_in(stage, "eu");
  const std::array writers{node_in(stage, "us"), node_in(stage, "us")};
  stage.run(3 * second);
  std::map<NodeIndex, std::size_t> pulls;
  bool is_near_silent = false;
  stage.cluster().network.drop([&](NodeIndex from, NodeIndex to, const wire::PeerMessage& one) {
    pulls[to] += from == reader && std::holds_alternative<wire::Pull>(one) ? 1 : 0;
    return to == reader && std::holds_alternative<wire::Push>(one) &&
           (from >= writers.front() || (from == near && is_near_silent));
  });
  const auto write_and_die = [&](NodeIndex writer, const std::string& value) {
    stage.cluster().pause(reader, 500 * ms);
    stage.set(writer, "k", value);
    stage.run(60 * ms);
    stage.kill(writer);
    stage.run(2 * second);
    stage.expect_value(reader, "k", value);
  };
  write_and_die(writers.front(), "1");
  stage.expect(pulls[far] == 0 && pulls[near] == 1 && pulls[writers.back()] == 0, "R6.5",
               "a node pulls from another zone, beside a near member");
  is_near_silent = true;
  write_and_die(writers.back(), "2");
  stage.expect(pulls[far] > 0, "R6.5", "a node pulls only from a near member that is silent");
  stage.cluster().network.drop({});
}

constexpr std::array of_zones{
    Scenario{"links_that_compress",
             "a link is compressed if the zones differ and both sides want it",
             links_that_compress},
    Scenario{"gathered_writes",
             "a compressed link gathers writes, unless a client waits for them or publishes",
             gathered_writes},
    Scenario{"join_through_other_zone",
             "a new node copies from its own zone, and from another one after a failure",
             join_through_other_zone},
    Scenario{"own_zone_unreachable", "a new node waits only two seconds for its own zone",
             own_zone_unreachable},
    Scenario{"backlog_of_dead_writer", "a node pulls from its own zone while that answers",
             backlog_of_dead_writer},
};

}  // namespace

std::span<const Scenario> scenarios_of_zones() { return of_zones; }

}  // namespace starling::sim
