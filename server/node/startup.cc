#include "server/node/startup.h"

#include <unistd.h>
#include <utility>

#include "server/node/node.h"
#include "server/replica/fitness_monitor.h"
#include "server/runtime/service_manager.h"

namespace starling {

Startup::Startup(NodeResources& node, Listeners& listeners) : node_(node), listeners_(listeners) {
  resp::Server& server = listeners.redis().server();
  const bool has_acl_file = !node.config.acl_file.empty();
  if (!node.default_password.empty() || has_acl_file) {
    first_users_.emplace(server, node.log, node.default_password, has_acl_file);
  }
  server.users().refresh();
}

void Startup::begin(Ready ready) {
  ready_ = std::move(ready);
  listeners_.accept_peers();
  resume();
}

void Startup::resume() {
  if (first_users_ && !create_users()) {
    return;
  }
  if (!std::exchange(accepts_clients_, true)) {
    listeners_.accept_clients();
  }
  // Never true for a node that stops.
  if (ready_ && !node_.core->fitness().is_probing(node_.events.loop.now()) && node_.view().ready) {
    std::exchange(ready_, nullptr)(node_.ready_line);
    tell_service_manager("READY=1");
  }
}

bool Startup::create_users() {
  const auto state = first_users_->resume();
  if (!state) {
    node_.log.error("the users that the flags ask for cannot be made",
                    {{"error", state.error().message}});
    ::_exit(exit_failed);
  }
  if (*state == FirstUsers::State::done) {
    first_users_.reset();
  }
  return *state != FirstUsers::State::working;
}

}  // namespace starling
