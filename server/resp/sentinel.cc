#include "server/resp/sentinel.h"

#include <algorithm>
#include <utility>

#include "server/replica/master_choice.h"
#include "server/resp/cluster_nodes.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

std::string words_of(const SentinelNode& node) {
  return " " + node.host + " " + std::to_string(node.port);
}

bool has_same_address(const SentinelNode& one, const SentinelNode& other) {
  return one.host == other.host && one.port == other.port;
}

}  // namespace

SentinelView Sentinel::view() {
  replica::Replica& replica = server_.backend().replica();
  const replica::Now now = server_.backend().now();
  const wire::Standing standing = replica.standing(now);
  const replica::View figures = replica.view(now);
  const bool lacks_leader =
      figures.strong && !figures.strong->rules.empty() && figures.strong->leader.empty();
  SentinelView view;
  for (const shard::Member& member : members_of(figures, server_)) {
    const auto [host, port] = split_address(member.resp_address);
    const SentinelNode node{member.node, std::string(host), port};
    if (port == 0 || member.fitness == Fitness::not_serving) {
      continue;
    }
    if (member.node == standing.master && !lacks_leader) {
      view.master = node;
    } else if (member.fitness == Fitness::fit) {
      view.replicas.push_back(node);
    }
    if (member.node != figures.node && member.fitness != Fitness::silent) {
      view.sentinels.push_back(node);
    }
  }
  view.is_isolated =
      figures.peers.size() > 1 && std::ranges::none_of(figures.peers, [](const auto& peer) {
        return peer.fitness < Fitness::silent;
      });
  if (!view.master) {
    is_settled_ = false;
  } else if (!master_ || !has_same_address(*master_, *view.master)) {
    is_settled_ = false;
    previous_ = std::exchange(master_, view.master);
  }
  return view;
}

// Without such clients every node is a master, because that is what other programs look for.
std::optional<SentinelNode> Sentinel::followed_master() {
  replica::Replica& replica = server_.backend().replica();
  const wire::Standing standing = replica.standing(server_.backend().now());
  const bool follows = standing.has_sentinel_clients && standing.master != replica.node() &&
                       !replica.master_choice().is_named_by_member() &&
                       server_.shard().served() == nullptr;
  auto master = follows ? view().master : std::nullopt;
  const auto [host, port] = split_address(server_.options().member_address);
  const bool is_behind_same_proxy = master && master->host == host && master->port == port;
  return is_behind_same_proxy ? std::nullopt : std::move(master);
}

void Sentinel::sweep() {
  if (server_.shard().served() == nullptr) {
    const SentinelView now = view();
    dismiss_clients(now);
    announce(now);
  }
}

// Such a client asks for the master only when it connects, and would stay in the minority. Other
// clients keep their connections, because no Sentinel names a master while no majority runs.
void Sentinel::dismiss_after_no_quorum(Session& session) {
  Backend& backend = server_.backend();
  const bool ends_pipeline = session.input().upcoming().empty();
  if (ends_pipeline && session.proxy() == nullptr && server_.shard().served() == nullptr &&
      backend.replica().standing(backend.now()).has_sentinel_clients) {
    session.dismiss_later();
  }
}

// Clients that have lost the master get a second to find the new one by themselves. ioredis stops
// reconnecting for good if the message arrives while it asks for the master.
// An isolated node announces nothing: Jedis would leave the healthy master for it.
void Sentinel::announce(const SentinelView& view) {
  if (!view.master || !std::exchange(is_settled_, true) || view.is_isolated) {
    return;
  }
  const std::string& name = server_.options().cluster_name;
  if (const auto previous = std::exchange(previous_, std::nullopt)) {
    if (std::ranges::count(view.replicas, *previous) == 0) {
      publish("+sdown", "master " + name + words_of(*previous));
    }
    publish("+switch-master", name + words_of(*previous) + words_of(*view.master));
    std::erase(replicas_, *view.master);
  }
  const auto publish_missing = [&](std::string_view channel, const auto& of, const auto& in) {
    for (const SentinelNode& node : of) {
      if (std::ranges::count(in, node) == 0) {
        publish(channel, "slave " + node.host + ":" + std::to_string(node.port) + words_of(node) +
                             " @ " + name + words_of(*view.master));
      }
    }
  };
  publish_missing("+sdown", replicas_, view.replicas);
  publish_missing("+slave", view.replicas, replicas_);
  replicas_ = view.replicas;
}

// An application without Sentinel may subscribe to the pattern *, and expects no such message.
void Sentinel::publish(std::string_view channel, const std::string& message) {
  Backend& backend = server_.backend();
  if (backend.replica().standing(backend.now()).has_sentinel_clients ||
      server_.pubsub().listeners(Space::channel, channel) > 0) {
    (void)server_.pubsub().notify(Space::channel, channel, message);
    backend.want_tick(0);
  }
}

// Most clients ask for the master only when they connect. So a node that cannot store disconnects
// its clients once, as Redis Sentinel does with a master that it demotes.
// node-redis listens to one Sentinel only, and moves to the next one if that connection ends. It
// must not listen to the master, which cannot report that it hangs. But it first needs the events
// of the latest change, or its next Sentinel could be the former master.
void Sentinel::dismiss_clients(const SentinelView& view) {
  Backend& backend = server_.backend();
  const wire::Standing standing = backend.replica().standing(backend.now());
  if (!standing.has_sentinel_clients) {
    return;
  }
  const bool is_master = standing.master == backend.replica().node();
  const bool is_replaced = !is_master && (standing.fitness == Fitness::cannot_store ||
                                          standing.fitness == Fitness::certificate_expired);
  const bool has_just_been_replaced = !std::exchange(is_replaced_, is_replaced) && is_replaced;
  const bool has_witness = is_master && is_settled_ && !previous_ &&
                           std::ranges::any_of(view.replicas, [&](const auto& one) {
                             return !has_same_address(one, *master_);
                           });
  for (const auto& [id, session] : server_.sessions()) {
    const Subscriptions& subscriptions = session->subscriptions();
    if (subscriptions.any() ? has_witness && subscriptions.patterns().contains("[-+]odown")
                            : has_just_been_replaced && session->proxy() == nullptr) {
      session->dismiss();
    }
  }
}

}  // namespace starling::resp
