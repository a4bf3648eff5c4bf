#include "server/resp/cluster_nodes.h"

#include <algorithm>
#include <charconv>
#include <tuple>
#include <utility>

#include "common/text/hex.h"
#include "server/replica/shards/shards.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"

namespace starling::resp {

std::string cluster_id(std::uint64_t id) { return to_hex(id) + std::string(24, '0'); }

HostAndPort split_address(std::string_view address) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) {
    return {address, 0};
  }
  HostAndPort split{address.substr(0, colon), 0};
  const std::string_view digits = address.substr(colon + 1);
  (void)std::from_chars(digits.data(), digits.data() + digits.size(), split.port);
  if (split.host.starts_with('[') && split.host.ends_with(']')) {
    split.host = split.host.substr(1, split.host.size() - 2);
  }
  return split;
}

unsigned shared_parts(std::string_view one, std::string_view other) {
  constexpr unsigned all = 8;  // as many as an IPv6 address has
  if (one == other) {
    return all;
  }
  unsigned shared = 0;
  for (std::size_t i = 0; i < one.size() && i < other.size() && one[i] == other[i]; ++i) {
    shared += one[i] == '.' || one[i] == ':' ? 1 : 0;
  }
  return shared;
}

std::vector<ClusterNode> nodes_of(const shard::Route& route, Server& server,
                                  const Session& session) {
  const std::uint64_t self = server.backend().replica().node();
  const std::string& advertised = server.options().advertised_address;
  const std::string_view client = split_address(session.remote()).host;
  std::vector<shard::Member> members = route.members;
  std::ranges::sort(members, std::less<>(), [&](const shard::Member& one) {
    const auto near = static_cast<int>(shared_parts(split_address(one.resp_address).host, client));
    return std::tuple(!one.is_ready, one.fitness, -near, std::string_view(one.name), one.node);
  });
  std::vector<ClusterNode> nodes;
  for (const shard::Member& member : members) {
    const bool is_asked = member.node == self;
    if (!is_asked && (member.resp_address.empty() || (!member.is_ready && !nodes.empty()))) {
      continue;
    }
    const bool has_own_address =
        !is_asked || session.proxy() != nullptr || session.local().starts_with('/');
    const auto [host, port] = split_address(has_own_address      ? member.resp_address
                                            : advertised.empty() ? session.local()
                                                                 : advertised);
    ClusterNode node{cluster_id(member.node), std::string(host), port, is_asked, member.is_ready};
    const auto same = std::ranges::find_if(nodes, [&](const ClusterNode& other) {
      return other.host == node.host && other.port == node.port;
    });
    if (same == nodes.end()) {
      nodes.push_back(std::move(node));
    } else if (is_asked) {
      same->id = node.id;
      same->is_asked = true;
    }
  }
  return nodes;
}

std::vector<shard::Member> members_of(const replica::View& view, Server& server) {
  shard::Route route;
  route.members.push_back({view.node, server.backend().facts().name, "", "",
                           server.options().member_address, true, view.fitness});
  for (const replica::PeerView& peer : view.peers) {
    route.members.push_back({peer.node, peer.name, "", "", peer.resp_address,
                             !peer.resp_address.empty(), peer.fitness});
  }
  route.keep_fittest_ready();
  std::ranges::sort(route.members, {}, &shard::Member::name);
  return std::move(route.members);
}

bool awaits_fit_member(const shard::Route& route) {
  return std::ranges::any_of(route.members, [](const shard::Member& member) {
    return member.fitness == Fitness::fit && !member.is_ready;
  });
}

bool waits_for_members(const Call& call, bool has_other_reason) {
  Backend& backend = call.server.backend();
  const replica::Now now = backend.now();
  const std::uint64_t end_us = call.session.request().arrived_us() + 2 * replica::second_us;
  const bool waits = (has_other_reason || backend.replica().fitness().is_probing(now)) &&
                     call.tx == nullptr && now.monotonic_us < end_us;
  if (waits) {
    backend.wake_by(end_us);
    call.session.block(BlockReason::node_busy);
  }
  return waits;
}

std::vector<ClusterNode> cluster_nodes(Server& server, const Session& session) {
  Backend& backend = server.backend();
  return nodes_of({{}, members_of(backend.replica().view(backend.now()), server)}, server, session);
}

std::vector<ClusterShard> cluster_shards(Server& server, const Session& session) {
  if (server.shard().served() == nullptr) {
    return {{{server.shard().id(), "", shard::Slots::all()}, cluster_nodes(server, session)}};
  }
  std::vector<ClusterShard> shards;
  for (const shard::Route& route : server.backend().replica().shards().routes()) {
    if (auto nodes = nodes_of(route, server, session); !nodes.empty()) {
      shards.push_back({route.claim, std::move(nodes)});
    }
  }
  return shards;
}

}  // namespace starling::resp
