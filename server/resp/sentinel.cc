#include "server/resp/sentinel.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "server/resp/cluster_nodes.h"
#include "server/resp/server.h"

namespace starling::resp {
namespace {

SentinelView sentinel_view(Server& server) {
  replica::Replica& replica = server.backend().replica();
  const replica::View view = replica.view(server.backend().now());
  SentinelView found;
  const auto add = [&](std::uint64_t node, const std::string& name, const std::string& address) {
    if (const auto [host, port] = split_address(address); port != 0) {
      found.nodes.push_back({node, name, std::string(host), port});
    }
  };
  if (view.serves_reads) {
    add(view.node, replica.node_name(view.node), server.options().member_address);
  }
  for (const replica::PeerView& peer : view.peers) {
    if (peer.connected && peer.ready) {
      add(peer.node, peer.name, peer.resp_address);
    }
  }
  std::ranges::sort(found.nodes, {},
                    [](const SentinelNode& one) { return std::tie(one.name, one.node); });
  const bool has_strong_keys = view.strong && !view.strong->rules.empty();
  if (found.nodes.empty() || (has_strong_keys && view.strong->leader.empty())) {
    return found;
  }
  // A leader without a RESP listener is reached through any other node.
  const auto leader = has_strong_keys
                          ? std::ranges::find(found.nodes, view.strong->leader, &SentinelNode::name)
                          : found.nodes.end();
  found.master = leader != found.nodes.end() ? *leader : found.nodes.front();
  return found;
}

}  // namespace

SentinelView Sentinel::look() {
  SentinelView view = sentinel_view(server_);
  const bool had_master = std::exchange(has_master_, view.master.has_value());
  if (const auto& master = view.master) {
    const bool has_changed =
        master_ && std::tie(master_->host, master_->port) != std::tie(master->host, master->port);
    if (has_changed) {
      previous_ = master_;
    }
    if (has_changed || !had_master) {
      unsettled_us_ = server_.backend().now().monotonic_us;
    }
    master_ = master;
  }
  return view;
}

SentinelView Sentinel::ask() {
  is_asked_ = true;
  return look();
}

// Clients that have lost the master get a second to find the new one by themselves. ioredis stops
// reconnecting for good if the message arrives while it asks for the master.
// An application without Sentinel may subscribe to the pattern *, and expects no such message.
void Sentinel::announce_change() {
  constexpr std::string_view channel = "+switch-master";
  const std::optional<SentinelNode> master = look().master;
  if (!master || !previous_ ||
      server_.backend().now().monotonic_us < unsettled_us_ + replica::second_us) {
    return;
  }
  const auto words = [](const SentinelNode& one) {
    return " " + one.host + " " + std::to_string(one.port);
  };
  if (is_asked_ || server_.pubsub().listeners(Space::channel, channel) > 0) {
    (void)server_.pubsub().notify(
        Space::channel, channel,
        server_.options().cluster_name + words(*previous_) + words(*master));
    server_.backend().want_tick(0);
  }
  previous_.reset();
}

}  // namespace starling::resp
