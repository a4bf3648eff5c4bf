// The commands by which clients for Redis Sentinel find the master.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/master_choice.h"
#include "server/resp/cluster_nodes.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

using SentinelFields = std::vector<std::pair<std::string_view, std::string>>;

// Answers an error if the cluster has shards, or if the command names another cluster. Blocks until
// the replicas know that clients for Sentinel come, because ROLE depends on it.
std::optional<SentinelView> asked_sentinel_view(const Call& call) {
  const std::string& cluster = call.server.options().cluster_name;
  if (call.server.shard().served() != nullptr) {
    call.reply.error(
        "ERR this cluster has shards, so no node has all keys: use a client for Redis Cluster");
    return std::nullopt;
  }
  if (call.size() > 2 && call[2] != cluster) {
    call.reply.error("ERR No such master with that name: use the name of the cluster, '" + cluster +
                     "' (kvd --cluster)");
    return std::nullopt;
  }
  replica::MasterChoice& choice = call.server.backend().replica().master_choice();
  if (choice.note_sentinel_client()) {
    call.server.backend().want_tick(0);
  }
  if (waits_for_members(call, choice.awaits_confirmation(call.server.backend().now()))) {
    return std::nullopt;
  }
  return call.server.sentinel().view();
}

SentinelFields fields_of(const SentinelNode& node, std::string name, std::string flags) {
  return {{"name", std::move(name)},
          {"ip", node.host},
          {"port", std::to_string(node.port)},
          {"runid", cluster_id(node.node)},
          {"flags", std::move(flags)}};
}

void reply_sentinel_fields(const Call& call, const SentinelFields& fields) {
  call.reply.map(fields.size());
  for (const auto& [name, value] : fields) {
    call.reply.bulk(name);
    call.reply.bulk(value);
  }
}

void reply_sentinel_list(const Call& call, const std::vector<SentinelFields>& list) {
  call.reply.array(list.size());
  for (const SentinelFields& fields : list) {
    reply_sentinel_fields(call, fields);
  }
}

SentinelFields master_fields(const Call& call, const SentinelView& view,
                             const SentinelNode& master) {
  SentinelFields fields = fields_of(master, call.server.options().cluster_name, "master");
  fields.insert(fields.end(), {{"role-reported", "master"},
                               {"num-slaves", std::to_string(view.replicas.size())},
                               {"num-other-sentinels", std::to_string(view.sentinels.size())},
                               {"quorum", "1"}});
  return fields;
}

// Nil makes a client ask the next Sentinel, as after an unknown name.
void sentinel_master_address(Call& call) {
  const bool is_known = call[2] == call.server.options().cluster_name;
  const auto view = is_known ? asked_sentinel_view(call) : SentinelView();
  if (view && view->master) {
    call.reply.array(2);
    call.reply.bulk(view->master->host);
    call.reply.bulk(std::to_string(view->master->port));
  } else if (view) {
    call.reply.nil_array();
  }
}

void sentinel_master(Call& call) {
  if (const auto view = asked_sentinel_view(call); view && view->master) {
    reply_sentinel_fields(call, master_fields(call, *view, *view->master));
  } else if (view) {
    call.reply.error(
        "ERR this node knows no master: it is not ready, or hears no leader of strong keys; ask "
        "another node");
  }
}

void sentinel_masters(Call& call) {
  if (const auto view = asked_sentinel_view(call)) {
    call.reply.array(view->master ? 1 : 0);
    if (view->master) {
      reply_sentinel_fields(call, master_fields(call, *view, *view->master));
    }
  }
}

void sentinel_replicas(Call& call) {
  const auto view = asked_sentinel_view(call);
  if (!view) {
    return;
  }
  std::vector<SentinelFields> replicas;
  if (const auto& master = view->master) {
    for (const SentinelNode& node : view->replicas) {
      SentinelFields& fields = replicas.emplace_back(
          fields_of(node, node.host + ":" + std::to_string(node.port), "slave"));
      fields.insert(fields.end(), {{"role-reported", "slave"},
                                   {"master-link-status", "ok"},
                                   {"master-host", master->host},
                                   {"master-port", std::to_string(master->port)},
                                   {"slave-priority", "100"}});
    }
  }
  reply_sentinel_list(call, replicas);
}

void sentinel_sentinels(Call& call) {
  const auto view = asked_sentinel_view(call);
  if (!view) {
    return;
  }
  std::vector<SentinelFields> sentinels;
  for (const SentinelNode& node : view->sentinels) {
    sentinels.push_back(fields_of(node, cluster_id(node.node), "sentinel"));
  }
  reply_sentinel_list(call, sentinels);
}

void sentinel_id(Call& call) {
  call.reply.bulk(cluster_id(call.server.backend().replica().node()));
}

}  // namespace

// These only return addresses, like CLUSTER SLOTS. So they are not in @admin, unlike those of a
// Sentinel.
CommandRows sentinel_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"sentinel", nullptr, -2, acl_connection, no_keys,
     Group::starling, "0.3.0", ReplyShape::mixed, "subcommand ...",
     "This cluster as clients for Redis Sentinel see it", "that of the subcommand"},
    {"sentinel|get-master-addr-by-name", sentinel_master_address, 3, noscript | loading | stale |
     acl_connection, no_keys,
     Group::starling, "0.3.0", ReplyShape::mixed, "cluster",
     "The host and the port of the master", "O(1)"},
    {"sentinel|help", container_help, 2, loading | stale | acl_connection, no_keys,
     Group::starling, "0.3.0", ReplyShape::array, "",
     "Help on SENTINEL", "O(1)"},
    {"sentinel|master", sentinel_master, 3, noscript | loading | stale | acl_connection, no_keys,
     Group::starling, "0.3.0", ReplyShape::map, "cluster",
     "The state of the master", "O(1)"},
    {"sentinel|masters", sentinel_masters, 2, noscript | loading | stale | acl_connection, no_keys,
     Group::starling, "0.3.0", ReplyShape::array, "",
     "The same as a list of one", "O(1)"},
    {"sentinel|myid", sentinel_id, 2, noscript | loading | stale | acl_connection, no_keys,
     Group::starling, "0.3.0", ReplyShape::bulk, "",
     "The id of this node", "O(1)"},
    {"sentinel|replicas", sentinel_replicas, 3, noscript | loading | stale | acl_connection,
     no_keys,
     Group::starling, "0.3.0", ReplyShape::array, "cluster",
     "The connected members other than the master", "O(1)"},
    {"sentinel|sentinels", sentinel_sentinels, 3, noscript | loading | stale | acl_connection,
     no_keys,
     Group::starling, "0.3.0", ReplyShape::array, "cluster",
     "The connected members other than this node", "O(1)"},
    {"sentinel|slaves", sentinel_replicas, 3, noscript | loading | stale | acl_connection, no_keys,
     Group::starling, "0.3.0", ReplyShape::array, "cluster",
     "The older name of SENTINEL REPLICAS", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
