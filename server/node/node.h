// A running node. It builds all parts, connects them, and shuts them down in order.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/error.h"
#include "server/config/config.h"
#include "server/telemetry/log.h"

namespace starling {

struct NodeResources;

// Exit codes of kvd besides 0.
inline constexpr int exit_failed = 1;
inline constexpr int exit_usage = 2;
inline constexpr int exit_storage = 2;  // R2.4: the log could not be written

// Runs on: the thread that opened it, which becomes the main thread.
class Node {
 public:
  // Opens the listening sockets and the data directory, and recovers the data. The error names the
  // problem, its place, the likely cause and a remedy. After an error nothing stays open.
  [[nodiscard]] static Expected<std::unique_ptr<Node>> open(Config config, Log& log);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;
  ~Node();

  // Serves until SIGTERM, SIGINT or `stop`, and then shuts down cleanly. Calls `ready` once, with
  // the ready line, when the node begins to serve clients.
  void run(const std::function<void(const std::string&)>& ready);
  // May be called from any thread.
  void stop();

 private:
  class Impl;
  explicit Node(std::unique_ptr<NodeResources> resources);

  std::unique_ptr<NodeResources> resources_;
  std::unique_ptr<Impl> impl_;
};

}  // namespace starling
