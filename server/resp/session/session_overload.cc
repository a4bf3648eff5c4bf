// Refuses requests while the node is overloaded (LoadShedder).
#include <algorithm>

#include "server/resp/session/session.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

// Scripts and commands that wait on purpose are served: a client that was told to wait cannot tell
// that wait from another one.
bool may_be_refused(const Command& command) {
  return command.on_data && takes_keys(*command.info) && !command.info->has(flag::blocking) &&
         !runs_scripts(*command.info);
}

}  // namespace

// A transaction is served, because a part of it would be wrong. So is a client that has turned
// replies off, because it would not see the refusal.
bool Session::is_too_late(const Command& command) {
  if (replies_are_lost_ && !multi && command.info->has(flag::readonly) &&
      !runs_scripts(*command.info)) {
    return true;
  }
  if (!load_.is_shed() || multi || !may_be_refused(command) || drops_replies() ||
      !load_.refuses(now_.monotonic_us - std::min(now_.monotonic_us, ready_since_us_))) {
    return false;
  }
  ++server_.statistics().commands[command.info].rejected;
  error("TRYAGAIN this node gets more requests than it can serve; retry later");
  return true;
}

}  // namespace starling::resp
