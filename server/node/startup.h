// The last steps of a start: the users of the flags, the client ports, the ready line.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "server/node/listeners.h"
#include "server/node/resources.h"
#include "server/security/first_users.h"

namespace starling {

// Runs on: main thread.
class Startup {
 public:
  using Ready = std::function<void(const std::string&)>;

  Startup(NodeResources& node, Listeners& listeners);

  // `ready` gets the ready line once the node serves clients.
  void begin(Ready ready);
  // Call it after each tick.
  void resume();
  [[nodiscard]] bool has_stored_users() const { return !first_users_; }

 private:
  // False while clients should wait for the users.
  [[nodiscard]] bool create_users();

  NodeResources& node_;
  Listeners& listeners_;
  std::optional<FirstUsers> first_users_;  // until they are stored
  bool accepts_clients_ = false;
  Ready ready_;  // empty after its call
};

}  // namespace starling
