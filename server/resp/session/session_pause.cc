// Decides which commands of a session wait during CLIENT PAUSE.
#include <algorithm>

#include "server/resp/protocol/arguments.h"
#include "server/resp/session/session.h"

namespace starling::resp {

bool Session::waits_for_pause(const Command& command, Args args) {
  const bool writes = counts_as_write(command, args);
  if (!server_.pause().holds(writes, now_.monotonic_us)) {
    return false;
  }
  server_.backend().wake_by(server_.pause().until_us);
  awaits_ = writes ? Awaits::pause : Awaits::node;
  return true;
}

// True if CLIENT PAUSE … WRITE delays the command.
bool Session::counts_as_write(const Command& command, Args args) {
  const CommandInfo& info = *command.info;
  if (info.name == "exec" && multi) {
    return std::ranges::any_of(multi->commands, [&](const Queued& queued) {
      return counts_as_write(*queued.command, views(queued.args));
    });
  }
  return may_write(info) && !(runs_scripts(info) && declares_no_writes(info, args));
}

bool Session::declares_no_writes(const CommandInfo& info, Args args) {
  bool declares = false;
  const auto look = [&](replica::Transaction& transaction) {
    Call call{server_, *this, info, args, reply_, &transaction, db};
    declares = info.name.starts_with("fcall") ? server_.functions().declares_no_writes(call)
                                              : Scripts::declares_no_writes(call);
  };
  (void)server_.backend().replica().run(look, {}, now_);
  return declares;
}

}  // namespace starling::resp
