#include "server/resp/session/redirection.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/replica/shards/shards.h"
#include "server/resp/cluster_nodes.h"
#include "server/resp/session/session.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

struct RequestSlot {
  std::optional<shard::Slot> first;
  bool has_several = false;

  void add(std::string_view key) {
    const shard::Slot slot = key_slot(key);
    first = first.value_or(slot);
    has_several = has_several || first != slot;
  }
  void add(const CommandInfo& info, Args args) {
    const auto place = static_cast<std::size_t>(info.keys.first);
    if (place > 0 && info.keys.last == info.keys.first && !info.has(flag::movablekeys) &&
        place < args.size()) {
      add(args[place]);  // without an allocation
      return;
    }
    for (const std::size_t key : key_positions(info, args)) {
      add(args[key]);
    }
  }
};

std::string address_of(const ClusterNode& node) {
  return node.host + ":" + std::to_string(node.port);
}

std::string moved_to(shard::Slot slot, const std::string& address) {
  return "MOVED " + std::to_string(slot) + " " + address;
}

// Blocks the client while the new owner of the slot lacks the plan, or this node's earlier writes.
std::string redirection_to_owner(Session& session, shard::Slot slot) {
  Server& server = session.server();
  const shard::Route* const owner = route_of(server.backend().replica().shards().routes(), slot);
  if (owner == nullptr) {
    return "CLUSTERDOWN Hash slot not served: this node knows no shard that owns slot " +
           std::to_string(slot) + "; see `kvctl shard status`";
  }
  const RequestState& request = session.request();
  const bool is_recent = request.now_us() < request.arrived_us() + 2 * replica::second_us;
  if (owner->awaits_member(Fitness::behind) || (is_recent && awaits_fit_member(*owner))) {
    session.block(BlockReason::handover);
    return {};
  }
  const auto nodes = nodes_of(*owner, server, session);
  if (nodes.empty() || !nodes.front().is_ready) {
    return "CLUSTERDOWN no ready member of shard " + owner->claim.name + ", which owns slot " +
           std::to_string(slot) + ", is reachable; other slots are served";
  }
  return moved_to(slot, address_of(nodes.front()));
}

ClusterNode master_of_own_shard(Session& session) {
  for (ClusterShard& shard : cluster_shards(session.server(), session)) {
    if (std::ranges::any_of(shard.nodes, &ClusterNode::is_asked)) {
      return std::move(shard.nodes.front());
    }
  }
  return cluster_nodes(session.server(), session).front();
}

// Some clients refresh their list of nodes only after MOVED, and would wait for a dead node for
// ever. So each READONLY connection is redirected once after a member has changed. The client sends
// that command again behind its other ones, so it must be a read and no part of a pipeline.
bool needs_new_members(Session& session, const CommandInfo& info) {
  auto& known = session.client.known_member_changes;
  const std::uint64_t changes = session.server().cluster_watch().member_changes();
  return known && info.has(flag::readonly) && !session.multi().is_open() &&
         session.input().has_one_request() && std::exchange(known, changes) != changes;
}

// A node with a full disk applies no writes of its peers, and a client leaves it only after MOVED.
// Without shards the client may be no cluster client, so it can still read, and make room by DEL.
bool needs_other_disk(Session& session, const CommandInfo& info) {
  Server& server = session.server();
  if (server.backend().replica().has_room_to_grow() || session.proxy() != nullptr) {
    return false;
  }
  const bool is_cluster_client =
      server.shard().served() != nullptr || session.client.known_member_changes;
  const bool deletes_keys = frees_room(info) && info.group == Group::generic;
  return (is_cluster_client || info.has(flag::blocking) || (may_write(info) && !deletes_keys)) &&
         !master_of_own_shard(session).is_asked;
}

}  // namespace

std::string redirection_of(Session& session, const CommandInfo& info, Args args) {
  RequestSlot slot;
  if (info.has(flag::runs_queue)) {
    for (const QueuedCommand& queued : session.multi().commands()) {
      slot.add(*queued.command, views(queued.args));
    }
  } else {
    slot.add(info, args);
  }
  if (!slot.first) {
    return {};
  }
  if (const replica::ServedSlots* served = session.server().shard().served()) {
    // Also within one shard, because a later split would break the application.
    if (slot.has_several) {
      return "CROSSSLOT Keys in request don't hash to the same slot";
    }
    if (!served->slots.contains(*slot.first)) {
      return redirection_to_owner(session, *slot.first);
    }
  }
  // Nothing tells where a pipeline ends. Its later commands must not run before the client has sent
  // the earlier ones again, even if the disk has room by then.
  ClientSettings& client = session.client;
  if (needs_other_disk(session, info)) {
    client.moved_to = address_of(master_of_own_shard(session));
    client.moved_until_us = session.request().now_us() + replica::second_us;
  }
  if (session.request().now_us() < client.moved_until_us) {
    return moved_to(*slot.first, client.moved_to);
  }
  return needs_new_members(session, info)
             ? moved_to(*slot.first, address_of(master_of_own_shard(session)))
             : "";
}

}  // namespace starling::resp
