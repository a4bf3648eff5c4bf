// The nodes as clients for Redis Sentinel see them. Every node is a Sentinel, and the name of the
// cluster is the name of its master. Nothing is promoted: every node takes writes at all times.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace starling::resp {

class Server;
class Session;

struct SentinelNode {
  std::uint64_t node = 0;
  std::string host;
  std::uint16_t port = 0;
  friend bool operator==(const SentinelNode&, const SentinelNode&) = default;
};

struct SentinelView {
  std::optional<SentinelNode> master;
  std::vector<SentinelNode> replicas;   // the other fit nodes, by name
  std::vector<SentinelNode> sentinels;  // the members that answer, without this node, by name
  bool is_isolated = false;             // this node hears none of two or more other members
};

// The core chooses the master (R14.2). With strong keys, a node that hears no leader names none,
// which sends its clients on to the next Sentinel, and so to the majority.
// Runs on: main thread.
class Sentinel {
 public:
  explicit Sentinel(Server& server) : server_(server) {}

  // Also notes a change of the master, because the client that asks has to hear of the next one.
  [[nodiscard]] SentinelView view();
  // The master, if clients for Sentinel take this node for its replica.
  [[nodiscard]] std::optional<SentinelNode> followed_master();
  // Makes connected clients follow changes. Called once a second.
  void sweep();
  // Call it when a strong request of this client has found no leader.
  void dismiss_after_no_quorum(Session& session);

 private:
  void announce(const SentinelView& view);
  void publish(std::string_view channel, const std::string& message);
  void dismiss_clients(const SentinelView& view);

  Server& server_;
  std::optional<SentinelNode> master_;    // the latest one
  std::optional<SentinelNode> previous_;  // the former master, until the change is announced
  std::vector<SentinelNode> replicas_;    // as announced
  bool is_settled_ = false;               // the master has been the same since the latest sweep
  bool is_replaced_ = false;              // this node cannot store, and names another master
};

}  // namespace starling::resp
