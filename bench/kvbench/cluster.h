// A cluster of a few servers, for the benchmarks of convergence.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "bench/kvbench/resp.h"
#include "bench/kvbench/subcommands.h"

namespace starling::bench {

// Clients write to the first node, which has its own core. The other nodes and the load generator
// share the second core. The constructor returns when all nodes are started.
class Cluster {
 public:
  // Of Redis, the other nodes are replicas of the first one, and links cannot be cut.
  Cluster(const Context& context, unsigned nodes, ServerKind kind = ServerKind::kvd);
  // Every node runs this program with its flags.
  Cluster(const Context& context, unsigned nodes, const ServerOptions& program);

  [[nodiscard]] const Server& node(std::size_t i) const { return *nodes_[i]; }
  [[nodiscard]] const Server& first() const { return *nodes_.front(); }
  [[nodiscard]] std::size_t size() const { return connections_.size(); }  // running nodes
  RespConnection& connection(std::size_t i) { return connections_[i]; }

  // Waits until every node has all writes of the first one. Throws Failure after two minutes.
  void await_writes();
  // Also waits until every node is idle.
  void converge();

  // Cuts the links between the first node and the other nodes, or restores them.
  void cut();
  void heal();

  // Kills the last node with SIGKILL, or starts it again.
  void kill_last();
  void return_last();
  // Stops all nodes with SIGTERM.
  void stop();

  // Running totals: the CPU time of each node, and the bytes that the first node has sent to its
  // peers. Subtract two readings to get the usage between them.
  struct Usage {
    std::vector<double> cpu_us;
    double sent_bytes = 0;
  };
  [[nodiscard]] Usage usage() const;

  // Sends a load to the first node, and waits until all nodes have it in a checkpoint.
  struct Run {
    double seconds = 0;          // of the load
    std::vector<double> cpu_us;  // of each node, for each command
  };
  Run run(const RespLoad& load, const NextCommand& next);

 private:
  void settle() const;

  std::vector<std::unique_ptr<Server>> nodes_;
  std::vector<RespConnection> connections_;
  std::uint64_t marks_ = 0;
};

// Repeats a command until the reply is `wanted`, and returns the time of that reply. Throws Failure
// after `timeout`. `pause` between two commands keeps the polling from loading the server.
std::chrono::steady_clock::time_point wait_for_text(
    RespConnection& connection, const std::vector<std::string_view>& words, std::string_view wanted,
    std::chrono::microseconds pause, std::chrono::minutes timeout = std::chrono::minutes(2));

}  // namespace starling::bench
