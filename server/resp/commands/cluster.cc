// The commands by which clients for Redis Cluster find the shards and their nodes.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/shards/shards.h"
#include "server/resp/cluster_nodes.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"
#include "server/resp/values/each_key.h"
#include "wire/resp/key_slot.h"

namespace starling::resp {
namespace {

using shard::last_slot;

// Without shards and --redis-cluster, answers as a Redis without cluster mode.
bool is_cluster(const Call& call) {
  if (!call.server.is_cluster()) {
    call.reply.error("ERR This instance has cluster support disabled");
    return false;
  }
  return true;
}

template <void (*answer)(Call&)>
void in_cluster(Call& call) {
  if (is_cluster(call)) {
    answer(call);
  }
}

template <void (*answer)(Call&)>
void with_settled_nodes(Call& call) {
  const shard::Routes& routes = call.server.backend().replica().shards().routes();
  if (is_cluster(call) &&
      !waits_for_members(call, std::ranges::any_of(routes, awaits_fit_member))) {
    answer(call);
  }
}

void reply_slots(Call& call) {
  auto shards = cluster_shards(call.server, call.session);
  std::map<std::pair<shard::Slot, shard::Slot>, const ClusterShard*> owners;
  for (ClusterShard& shard : shards) {
    if (shard.nodes.size() > 1 && !shard.nodes.back().is_ready) {
      shard.nodes.pop_back();  // this node; the reply has no way to warn of a replica
    }
    for (const auto& [first, last] : shard.claim.slots.ranges()) {
      owners[{first, last}] = &shard;
    }
  }
  call.reply.array(owners.size());
  for (const auto& [range, owner] : owners) {
    call.reply.array(2 + owner->nodes.size());
    call.reply.integer(range.first);
    call.reply.integer(range.second);
    for (const ClusterNode& node : owner->nodes) {
      call.reply.array(4);
      call.reply.bulk(node.host);
      call.reply.integer(node.port);
      call.reply.bulk(node.id);
      call.reply.map(0);  // no other addresses
    }
  }
}

void reply_node_of_shard(ReplyWriter& reply, const ClusterNode& node, bool is_master) {
  reply.map(7);
  reply.bulk("id");
  reply.bulk(node.id);
  reply.bulk("port");
  reply.integer(node.port);
  reply.bulk("ip");
  reply.bulk(node.host);
  reply.bulk("endpoint");
  reply.bulk(node.host);
  reply.bulk("role");
  reply.bulk(is_master ? "master" : "replica");
  reply.bulk("replication-offset");
  reply.integer(0);
  reply.bulk("health");
  reply.bulk(!node.is_ready && !node.is_asked ? "fail"
             : node.is_ready || is_master     ? "online"
                                              : "loading");
}

void reply_shards(Call& call) {
  const auto shards = cluster_shards(call.server, call.session);
  call.reply.array(shards.size());
  for (const auto& [claim, nodes] : shards) {
    call.reply.map(2);
    call.reply.bulk("slots");
    call.reply.array(2 * claim.slots.ranges().size());
    for (const auto& [first, last] : claim.slots.ranges()) {
      call.reply.integer(first);
      call.reply.integer(last);
    }
    call.reply.bulk("nodes");
    call.reply.array(nodes.size());
    for (const ClusterNode& node : nodes) {
      reply_node_of_shard(call.reply, node, &node == &nodes.front());
    }
  }
}

// "ID 10.0.0.1:6379@6379 myself,master - 0 0 1 connected 0-8191"
std::string node_line(const ClusterShard& shard, const ClusterNode& node) {
  const bool is_master = &node == &shard.nodes.front();
  const bool is_up = node.is_ready || node.is_asked;
  const std::string port = std::to_string(node.port);
  std::string slots = is_master ? " " + shard.claim.slots.text() : "";
  std::ranges::replace(slots, ',', ' ');
  std::string line = node.id + " " + node.host + ":" + port + "@" + port + " ";
  line += node.is_asked ? "myself," : "";
  line += !is_master ? "slave " + shard.nodes.front().id : is_up ? "master -" : "master,fail -";
  return line + " 0 0 " + std::to_string(shard.claim.epoch()) +
         (is_up ? " connected" : " disconnected") + slots;
}

void reply_nodes(Call& call) {
  std::string lines;
  for (const ClusterShard& shard : cluster_shards(call.server, call.session)) {
    for (const ClusterNode& node : shard.nodes) {
      lines += node_line(shard, node) + "\n";
    }
  }
  call.reply.verbatim(lines);
}

// As with cluster-require-full-coverage no: a dead shard does not change the state.
void reply_cluster_info(Call& call) {
  Backend& backend = call.server.backend();
  const bool ready = backend.replica().view(backend.now()).ready;
  const auto shards = cluster_shards(call.server, call.session);
  std::size_t assigned = 0;
  std::size_t failed = 0;
  std::size_t known_nodes = 0;
  std::uint32_t epoch = 1;
  std::uint32_t own_epoch = 1;
  for (const auto& [claim, nodes] : shards) {
    assigned += claim.slots.size();
    failed += nodes.front().is_ready || nodes.front().is_asked ? 0 : claim.slots.size();
    known_nodes += nodes.size();
    epoch = std::max(epoch, claim.epoch());
    own_epoch = std::ranges::any_of(nodes, &ClusterNode::is_asked) ? claim.epoch() : own_epoch;
  }
  std::string lines;
  const auto line = [&](std::string_view name, std::string_view value) {
    lines.append(name).append(":").append(value).append("\r\n");
  };
  line("cluster_state", ready ? "ok" : "fail");
  line("cluster_slots_assigned", std::to_string(assigned));
  line("cluster_slots_ok", std::to_string(assigned - failed));
  line("cluster_slots_pfail", "0");
  line("cluster_slots_fail", std::to_string(failed));
  line("cluster_known_nodes", std::to_string(known_nodes));
  line("cluster_size", std::to_string(shards.size()));
  line("cluster_current_epoch", std::to_string(epoch));
  line("cluster_my_epoch", std::to_string(own_epoch));
  line("cluster_stats_messages_sent", "0");
  line("cluster_stats_messages_received", "0");
  line("total_cluster_links_buffer_limit_exceeded", "0");
  call.reply.verbatim(lines);
}

void reply_shard_id(Call& call) { call.reply.bulk(cluster_id(call.server.shard().id())); }

void reply_cluster_id(Call& call) {
  call.reply.bulk(cluster_id(call.server.backend().replica().node()));
}

void reply_key_slot(Call& call) { call.reply.integer(key_slot(call[2])); }

void count_keys_in_slot(Call& call) {
  const auto slot = call.integer(2);
  if (!slot) {
    return;
  }
  if (*slot < 0 || *slot > last_slot) {
    call.reply.error("ERR Invalid slot");
    return;
  }
  std::int64_t count = 0;
  for_each_key(call, call.db, [&](const std::string& key) { count += key_slot(key) == *slot; });
  call.reply.integer(count);
}

void list_keys_in_slot(Call& call) {
  const auto slot = call.integer(2);
  const auto max = slot ? call.integer(3) : std::nullopt;
  if (!max) {
    return;
  }
  if (*slot < 0 || *slot > last_slot || *max < 0) {
    call.reply.error("ERR Invalid slot or number of keys");
    return;
  }
  std::vector<std::string> found;
  for_each_key(call, call.db, [&](std::string key) {
    if (key_slot(key) == *slot && found.size() < static_cast<std::uint64_t>(*max)) {
      found.push_back(std::move(key));
    }
  });
  call.reply.array(found.size());
  for (const std::string& key : found) {
    call.reply.bulk(key);
  }
}

// The client takes this node for a replica, which it may read. Nothing else changes.
void take_for_replica(Call& call) {
  // A member that goes before the next sweep must count as a change.
  call.server.cluster_watch().look();
  call.session.client.known_member_changes = call.server.cluster_watch().member_changes();
  call.reply.ok();
}

void take_for_master(Call& call) {
  call.session.client.known_member_changes.reset();
  call.reply.ok();
}

void accept_asking(Call& call) { call.reply.ok(); }

}  // namespace

CommandRows cluster_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"cluster", nullptr, -2, no_flags, no_keys,
     Group::cluster, "3.0.0", ReplyShape::mixed, "subcommand ...",
     "This cluster as clients for Redis Cluster see it (kvd --shard or --redis-cluster)",
     "that of the subcommand"},
    {"cluster|countkeysinslot", in_cluster<count_keys_in_slot>, 3, stale | on_data, no_keys,
     Group::cluster, "3.0.0", ReplyShape::integer, "slot",
     "The number of keys in a hash slot", "O(N) for all keys of all databases"},
    {"cluster|getkeysinslot", in_cluster<list_keys_in_slot>, 4, stale | on_data, no_keys,
     Group::cluster, "3.0.0", ReplyShape::array, "slot count",
     "Keys in a hash slot", "O(N) for all keys of all databases"},
    {"cluster|help", container_help, 2, loading | stale, no_keys,
     Group::cluster, "5.0.0", ReplyShape::array, "",
     "Help on CLUSTER", "O(1)"},
    {"cluster|info", in_cluster<reply_cluster_info>, 2, stale, no_keys,
     Group::cluster, "3.0.0", ReplyShape::text, "",
     "The state of the cluster", "O(1)"},
    {"cluster|keyslot", in_cluster<reply_key_slot>, 3, stale, no_keys,
     Group::cluster, "3.0.0", ReplyShape::integer, "key",
     "The hash slot of a key", "O(1)"},
    {"cluster|myid", in_cluster<reply_cluster_id>, 2, stale, no_keys,
     Group::cluster, "3.0.0", ReplyShape::bulk, "",
     "The id of this node", "O(1)"},
    {"cluster|myshardid", in_cluster<reply_shard_id>, 2, loading | stale, no_keys,
     Group::cluster, "7.2.0", ReplyShape::bulk, "",
     "The id of this node's shard", "O(1)"},
    {"cluster|nodes", with_settled_nodes<reply_nodes>, 2, stale, no_keys,
     Group::cluster, "3.0.0", ReplyShape::text, "",
     "The nodes, one line each", "O(1)"},
    {"cluster|shards", with_settled_nodes<reply_shards>, 2, stale, no_keys,
     Group::cluster, "7.0.0", ReplyShape::array, "",
     "The nodes and slots of each shard", "O(1)"},
    {"cluster|slots", with_settled_nodes<reply_slots>, 2, stale, no_keys,
     Group::cluster, "3.0.0", ReplyShape::array, "",
     "All slots and the nodes that serve them, the nearest first", "O(1)"},
    {"asking", in_cluster<accept_asking>, 1, fast | acl_connection | per_connection, no_keys,
     Group::cluster, "3.0.0", ReplyShape::ok, "",
     "Accepted, but never needed: no reply is ASK", "O(1)"},
    {"readonly", in_cluster<take_for_replica>, 1, loading | stale | fast | acl_connection |
     per_connection, no_keys,
     Group::cluster, "3.0.0", ReplyShape::ok, "",
     "Accepted from clients that take this node for a replica", "O(1)"},
    {"readwrite", in_cluster<take_for_master>, 1, loading | stale | fast | acl_connection |
     per_connection, no_keys,
     Group::cluster, "3.0.0", ReplyShape::ok, "",
     "Takes READONLY back", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
