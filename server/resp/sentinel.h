// The nodes as clients for Redis Sentinel see them. Every node is a Sentinel, and the name of the
// cluster is the name of its master. Nothing is promoted: every node takes writes at all times.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace starling::resp {

class Server;

struct SentinelNode {
  std::uint64_t node = 0;
  std::string name;
  std::string host;
  std::uint16_t port = 0;
};

struct SentinelView {
  std::vector<SentinelNode> nodes;  // the connected members that serve Redis clients, by name
  std::optional<SentinelNode> master;
};

// The master is the leader if there are strong keys, and otherwise the first of the nodes. So
// connected nodes name the same one without a vote. A node that hears no leader names no master,
// which sends its clients on to the next Sentinel, and so to the majority.
// Runs on: main thread.
class Sentinel {
 public:
  explicit Sentinel(Server& server) : server_(server) {}

  [[nodiscard]] SentinelView ask();  // for a client
  // Publishes +switch-master if the master has changed. Called once a second.
  void announce_change();

 private:
  SentinelView look();

  Server& server_;
  std::optional<SentinelNode> master_;    // the latest one
  std::optional<SentinelNode> previous_;  // until the change is announced
  std::uint64_t unsettled_us_ = 0;        // when the master last changed, or returned
  bool has_master_ = false;
  bool is_asked_ = false;
};

}  // namespace starling::resp
