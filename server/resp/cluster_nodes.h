// The nodes as clients for Redis Cluster see them. In each shard the nearest of the fittest
// members is the master, and the others of them are replicas. A cluster without shards is one shard
// with all slots.
//
// Several clients never go from a dead master to a replica. They would go on if the other nodes
// were masters of a slot each, but that answer costs more than it gains:
// - Clients ask every master for KEYS, SCAN and DBSIZE, and would get each key once for each node.
// - node-redis sends commands without a key to all masters in turn, and waits for a dead one.
// - ioredis refuses a pipeline whose slots belong to several masters.
// Masters without slots cannot be expressed in CLUSTER SLOTS, and redis-rs refuses slots that two
// masters share. So such clients get one address for all nodes, that of a proxy.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/call.h"
#include "wire/shard/routes.h"

namespace starling::replica {
struct View;
}

namespace starling::resp {

class Server;
class Session;

struct ClusterNode {
  std::string id;  // 40 digits, the same after a restart
  std::string host;
  std::uint16_t port = 0;
  bool is_asked = false;  // the node that answers
  bool is_ready = false;  // as in shard::Member
};

struct ClusterShard {
  shard::Claim claim;
  std::vector<ClusterNode> nodes;  // never empty; the first one is the master
};

// This node and the other members of its shard, by name. The fittest ones are ready.
[[nodiscard]] std::vector<shard::Member> members_of(const replica::View& view, Server& server);
// True if a fit member is not ready, because it is about to get the plan of a split. Clients that
// did not wait for it would get different masters.
[[nodiscard]] bool awaits_fit_member(const shard::Route& route);
// Blocks a command that names nodes, for two seconds at most, while this node probes the other
// members (R14.1) or `has_other_reason`.
[[nodiscard]] bool waits_for_members(const Call& call, bool has_other_reason);

// The ready members, and this node. The first one is the nearest
// to the client: it shares the most leading parts of its address with the client. Of equally near
// nodes the one with the lowest name comes first. So connected nodes give a client the same master.
// Nodes that share an address, as behind a proxy, are named once. Never empty.
[[nodiscard]] std::vector<ClusterNode> cluster_nodes(Server& server, const Session& session);
// The same for one shard. If none of its members is ready, one that is not: many clients refuse to
// start unless every slot has a node. Empty if no member has a RESP listener.
[[nodiscard]] std::vector<ClusterNode> nodes_of(const shard::Route& route, Server& server,
                                                const Session& session);
[[nodiscard]] std::vector<ClusterShard> cluster_shards(Server& server, const Session& session);
// 40 digits, as Redis has them.
[[nodiscard]] std::string cluster_id(std::uint64_t id);

// How many leading parts two addresses share: 3 for 10.1.2.3 and 10.1.2.9. Equal ones share all.
[[nodiscard]] unsigned shared_parts(std::string_view one, std::string_view other);

// "host:port" or "[IPv6]:port". The port is 0 if there is none.
struct HostAndPort {
  std::string_view host;
  std::uint16_t port = 0;
};
[[nodiscard]] HostAndPort split_address(std::string_view address);

}  // namespace starling::resp
