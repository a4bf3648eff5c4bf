// Redis Cluster for clients that speak to nothing else (kvd --redis-cluster): one shard with all
// slots. Every node has all keys and takes writes, so no command is ever sent to another node.
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/resp/cluster_nodes.h"
#include "server/resp/commands/families.h"
#include "server/resp/commands/help.h"
#include "server/resp/session/session.h"
#include "server/resp/values/each_key.h"
#include "wire/resp/key_slot.h"

namespace starling::resp {
namespace {

constexpr std::int64_t last_slot = slot_count_of_cluster - 1;

// Without the flag, answers as a Redis without cluster mode.
bool is_cluster(const Call& call) {
  if (!call.server.options().as_cluster) {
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

void reply_slots(Call& call) {
  const auto nodes = cluster_nodes(call.server, call.session);
  call.reply.array(1);
  call.reply.array(2 + nodes.size());
  call.reply.integer(0);
  call.reply.integer(last_slot);
  for (const ClusterNode& node : nodes) {
    call.reply.array(4);
    call.reply.bulk(node.host);
    call.reply.integer(node.port);
    call.reply.bulk(node.id);
    call.reply.map(0);  // no other addresses
  }
}

void reply_shards(Call& call) {
  const auto nodes = cluster_nodes(call.server, call.session);
  call.reply.array(1);
  call.reply.map(2);
  call.reply.bulk("slots");
  call.reply.array(2);
  call.reply.integer(0);
  call.reply.integer(last_slot);
  call.reply.bulk("nodes");
  call.reply.array(nodes.size());
  for (const ClusterNode& node : nodes) {
    call.reply.map(7);
    call.reply.bulk("id");
    call.reply.bulk(node.id);
    call.reply.bulk("port");
    call.reply.integer(node.port);
    call.reply.bulk("ip");
    call.reply.bulk(node.host);
    call.reply.bulk("endpoint");
    call.reply.bulk(node.host);
    call.reply.bulk("role");
    call.reply.bulk(&node == &nodes.front() ? "master" : "replica");
    call.reply.bulk("replication-offset");
    call.reply.integer(0);
    call.reply.bulk("health");
    call.reply.bulk("online");
  }
}

void reply_nodes(Call& call) {
  const auto nodes = cluster_nodes(call.server, call.session);
  std::string lines;
  for (const ClusterNode& node : nodes) {
    const bool is_master = &node == &nodes.front();
    const std::string port = std::to_string(node.port);
    lines += node.id + " " + node.host + ":" + port + "@" + port + " ";
    lines += node.is_asked ? "myself," : "";
    lines += is_master ? "master -" : "slave " + nodes.front().id;
    lines += " 0 0 1 connected";
    lines += is_master ? " 0-" + std::to_string(last_slot) + "\n" : "\n";
  }
  call.reply.verbatim(lines);
}

void reply_cluster_info(Call& call) {
  Backend& backend = call.server.backend();
  const bool ready = backend.replica().view(backend.now()).ready;
  std::string lines;
  const auto line = [&](std::string_view name, std::string_view value) {
    lines.append(name).append(":").append(value).append("\r\n");
  };
  line("cluster_state", ready ? "ok" : "fail");
  line("cluster_slots_assigned", std::to_string(slot_count_of_cluster));
  line("cluster_slots_ok", std::to_string(slot_count_of_cluster));
  line("cluster_slots_pfail", "0");
  line("cluster_slots_fail", "0");
  line("cluster_known_nodes", std::to_string(cluster_nodes(call.server, call.session).size()));
  line("cluster_size", "1");
  line("cluster_current_epoch", "1");
  line("cluster_my_epoch", "1");
  line("cluster_stats_messages_sent", "0");
  line("cluster_stats_messages_received", "0");
  line("total_cluster_links_buffer_limit_exceeded", "0");
  call.reply.verbatim(lines);
}

void reply_cluster_id(Call& call) {
  for (const ClusterNode& node : cluster_nodes(call.server, call.session)) {
    if (node.is_asked) {
      call.reply.bulk(node.id);
    }
  }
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
  const auto most = slot ? call.integer(3) : std::nullopt;
  if (!most) {
    return;
  }
  if (*slot < 0 || *slot > last_slot || *most < 0) {
    call.reply.error("ERR Invalid slot or number of keys");
    return;
  }
  std::vector<std::string> found;
  for_each_key(call, call.db, [&](std::string key) {
    if (key_slot(key) == *slot && found.size() < static_cast<std::uint64_t>(*most)) {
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
  call.server.look_at_members();  // a member that goes before the next sweep must count as a change
  call.session.client.known_member_changes = call.server.member_changes();
  call.reply.ok();
}

void take_for_master(Call& call) {
  call.session.client.known_member_changes.reset();
  call.reply.ok();
}

void accept_asking(Call& call) { call.reply.ok(); }

}  // namespace

std::span<const Binding> cluster_commands() {
  static constexpr std::array bindings{
      Binding{"cluster|info", in_cluster<reply_cluster_info>},
      Binding{"cluster|keyslot", in_cluster<reply_key_slot>},
      Binding{"cluster|myid", in_cluster<reply_cluster_id>},
      Binding{"cluster|nodes", in_cluster<reply_nodes>},
      Binding{"cluster|shards", in_cluster<reply_shards>},
      Binding{"cluster|slots", in_cluster<reply_slots>},
      Binding{"cluster|help", container_help},
      Binding{"readonly", in_cluster<take_for_replica>},
      Binding{"readwrite", in_cluster<take_for_master>},
      Binding{"asking", in_cluster<accept_asking>},
  };
  return bindings;
}

std::span<const Binding> cluster_commands_on_data() {
  static constexpr std::array bindings{
      Binding{"cluster|countkeysinslot", in_cluster<count_keys_in_slot>},
      Binding{"cluster|getkeysinslot", in_cluster<list_keys_in_slot>},
  };
  return bindings;
}

}  // namespace starling::resp
