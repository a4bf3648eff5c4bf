// Brings new settings and certificates to the parts of a running node.
#pragma once

#include <string>
#include <vector>

#include <asio/signal_set.hpp>

#include "server/node/listeners.h"
#include "server/node/resources.h"
#include "server/runtime/driver.h"

namespace starling {

// Runs on: main thread.
class ConfigReloader {
 public:
  ConfigReloader(NodeResources& node, Driver& driver, Listeners& listeners);

  // SIGHUP reloads the files from now on. A node without files keeps ignoring it.
  void watch_signal();
  // Loads certificate files that have changed, and warns of those that expire.
  void after_second();

 private:
  void await_signal();
  void apply_certificates();
  void update_core();

  NodeResources& node_;
  Listeners& listeners_;
  asio::signal_set signal_{node_.events.context};
  std::vector<std::string> certificate_warnings_;
};

}  // namespace starling
