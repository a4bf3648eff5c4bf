#include "server/resp/cluster_nodes.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <tuple>
#include <utility>

#include "server/resp/server.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

std::string id_of(std::uint64_t node) {
  std::string id(41, '0');
  (void)std::snprintf(id.data(), id.size(), "%016llx%024d", static_cast<unsigned long long>(node),
                      0);
  id.pop_back();  // the terminating zero
  return id;
}

ClusterNode node_at(std::uint64_t node, std::string_view address, bool is_asked) {
  const auto [host, port] = split_address(address);
  return {id_of(node), std::string(host), port, is_asked};
}

}  // namespace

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

std::vector<ClusterNode> cluster_nodes(Server& server, const Session& session) {
  Backend& backend = server.backend();
  const replica::View view = backend.replica().view(backend.now());
  const std::string& told = server.options().told_address;
  const std::string_view client = split_address(session.remote()).host;
  struct Candidate {
    ClusterNode node;
    bool serves;
    int near;
    std::string name;
  };
  std::vector<Candidate> candidates;
  const auto add = [&](ClusterNode node, bool serves, std::string_view advertised,
                       std::string name) {
    const auto has_its_address = [&](const Candidate& one) {
      return one.node.host == node.host && one.node.port == node.port;
    };
    if (std::ranges::any_of(candidates, has_its_address)) {
      return;
    }
    const auto near = static_cast<int>(shared_parts(split_address(advertised).host, client));
    candidates.push_back({std::move(node), serves, near, std::move(name)});
  };
  add(node_at(view.node, told.empty() ? session.local() : told, true), view.ready,
      server.options().member_address, backend.facts().name);
  for (const replica::PeerView& peer : view.peers) {
    if (peer.connected && peer.ready && !peer.resp_address.empty()) {
      add(node_at(peer.node, peer.resp_address, false), true, peer.resp_address, peer.name);
    }
  }
  std::ranges::sort(candidates, std::less<>(), [](const Candidate& one) {
    return std::tuple(!one.serves, -one.near, one.name, one.node.id);
  });
  std::vector<ClusterNode> nodes;
  for (Candidate& one : candidates) {
    nodes.push_back(std::move(one.node));
  }
  return nodes;
}

}  // namespace starling::resp
