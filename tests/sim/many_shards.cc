#include "tests/sim/many_shards.h"

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>

#include "server/replica/shards/shards.h"
#include "tests/sim/world/shard_operator.h"

namespace starling::sim {
namespace {

constexpr std::size_t members_of_shard = 3;

void start_shard(Cluster& cluster, std::size_t number, std::size_t shards) {
  const auto first_slot = [&](std::size_t of) { return of * (shard::last_slot + 1) / shards; };
  replica::Config founder = shard_node_config(cluster.size());
  founder.shard = "s" + std::to_string(number);
  founder.slots = {static_cast<shard::Slot>(first_slot(number)),
                   static_cast<shard::Slot>(first_slot(number + 1) - 1)};
  founder.meet = {"n0:7002"};
  cluster.start(cluster.add(founder));
  for (std::size_t i = 1; i < members_of_shard; ++i) {
    replica::Config member = shard_node_config(cluster.size());
    member.join = {founder.peer_address};
    cluster.start(cluster.add(std::move(member)));
  }
}

bool knows_all_nodes(Cluster& cluster, std::size_t node) {
  std::ptrdiff_t ready = 0;
  for (const shard::Route& route : cluster.replica(node).shards().routes()) {
    ready += std::ranges::count(route.members, true, &shard::Member::is_ready);
  }
  return std::cmp_equal(ready, cluster.size());
}

}  // namespace

bool measure_many_shards(std::size_t shards) {
  Cluster cluster({});
  cluster.leave_data_unjudged();
  // Simulated clients subscribe and publish all the time.
  cluster.network.drop([](std::size_t, std::size_t, const wire::PeerMessage& message) {
    return std::holds_alternative<wire::Interest>(message);
  });
  for (std::size_t number = 0; number < shards; ++number) {
    start_shard(cluster, number, shards);
  }
  for (std::size_t node = 0; node < cluster.size();
       node += knows_all_nodes(cluster, node) ? 1 : 0) {
    if (cluster.failed() || cluster.now_us() > 60 * second) {
      std::printf("%s does not learn all nodes\n", cluster.name(node).c_str());
      return false;
    }
    cluster.run_for(knows_all_nodes(cluster, node) ? 0 : 100 * ms);
  }
  std::printf("%zu nodes know all claims and all ready members after %.1f s\n", cluster.size(),
              static_cast<double>(cluster.now_us()) / 1e6);
  cluster.run_for(3 * second);
  const std::uint64_t before = cluster.network.bytes();
  cluster.run_for(2 * second);
  std::printf("an idle node sends %zu bytes a second, without the headers of TCP\n",
              static_cast<std::size_t>(cluster.network.bytes() - before) / 2 / cluster.size());
  return true;
}

}  // namespace starling::sim
