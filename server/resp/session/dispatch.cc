#include "server/resp/session/dispatch.h"

#include <algorithm>
#include <string>

#include "server/resp/session/permissions.h"
#include "server/resp/session/redirection.h"
#include "server/resp/session/session.h"
#include "server/resp/strong/proxy.h"
#include "server/resp/table/command_keys.h"
#include "server/resp/table/refusals.h"
#include "server/resp/table/request_problems.h"

namespace starling::resp {
namespace {

void count_rejected(Session& session, const CommandInfo& info) {
  ++session.server().statistics().commands[&info].rejected;
}

// Answers the error and aborts the transaction. A rejected EXEC ends the transaction.
void reject_command(Session& session, const CommandInfo& info, const std::string& error) {
  if (info.has(flag::runs_queue)) {
    session.reply().error("EXECABORT Transaction discarded because of: " + error);
    session.multi().reset();
  } else {
    session.reply().error(error);
    session.multi().abort();
  }
}

// Answers the error and returns null if the request is no valid call of a command.
const CommandInfo* resolve_command(Session& session, Args args) {
  const CommandInfo* command = find_command(args[0]);
  if (command == nullptr) {
    session.reply().error(refusal_of(args).value_or(unknown_command(args)));
    return nullptr;
  }
  if (const CommandInfo& parent = *command; !parent.subcommands.empty() && args.size() > 1) {
    command = find_subcommand(*command, args[1]);
    if (command == nullptr) {
      session.reply().error(refusal_of(args).value_or("ERR unknown subcommand " + quoted(args[1]) +
                                                      ". Try " + upper_case(parent.name) +
                                                      " HELP."));
      return nullptr;
    }
  }
  const CommandInfo& info = *command;
  if (!info.takes(args.size()) || command->run == nullptr) {
    const std::string why =
        "wrong number of arguments for '" + std::string(info.name) + "' command";
    reject_command(session, info, info.has(flag::runs_queue) ? why : "ERR " + why);
  } else if (const auto problem = overlong_key(info, args)) {
    session.reply().error(*problem);
  } else {
    return command;
  }
  count_rejected(session, info);
  return nullptr;
}

// True if the script or function that this command runs has the flag no-writes.
bool script_declares_no_writes(Session& session, const CommandInfo& info, Args args) {
  Server& server = session.server();
  bool declares = false;
  const auto check = [&](replica::Transaction& transaction) {
    Call call{server, session, info, args, session.reply(), &transaction, session.db};
    declares = info.has(flag::by_function) ? server.functions().declares_no_writes(call)
                                           : Scripts::declares_no_writes(call);
  };
  (void)server.backend().replica().run(check, {}, session.request().now());
  return declares;
}

// True if CLIENT PAUSE … WRITE delays the command.
bool counts_as_write(Session& session, const CommandInfo& info, Args args) {
  if (info.has(flag::runs_queue) && session.multi().is_open()) {
    return std::ranges::any_of(session.multi().commands(), [&](const QueuedCommand& queued) {
      return counts_as_write(session, *queued.command, views(queued.args));
    });
  }
  return may_write(info) &&
         !(info.has(flag::runs_script) && script_declares_no_writes(session, info, args));
}

// ---------------------------------------------------------------- admission
// A check that returns false has answered or blocked the request.

bool passes_permissions(Session& session, const CommandInfo& info, Args args) {
  if (session.auth().is_unrestricted()) {
    return true;
  }
  session.server().users().refresh();  // the users may have changed in this tick
  if (session.closing()) {
    return false;
  }
  const std::string denial = request_denial(session, info, args);
  if (!denial.empty()) {
    count_rejected(session, info);
    reject_command(session, info, denial);
  }
  return denial.empty();
}

bool passes_subscriber_mode(Session& session, const CommandInfo& info) {
  if (!session.subscriptions().any() || session.protocol() != Protocol::resp2 ||
      info.has(flag::allow_subscribed)) {
    return true;
  }
  session.reply().error(
      "ERR Can't execute '" + std::string(info.name) +
      "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
      "context");
  return false;
}

bool passes_pause(Session& session, const CommandInfo& info, Args args) {
  const Pause& pause = session.server().pause();
  const std::uint64_t now_us = session.request().now_us();
  // The client of a proxy has passed the pause of its own node.
  if (now_us >= pause.until_us || session.proxy() != nullptr) {
    return true;
  }
  const bool writes = counts_as_write(session, info, args);
  if (!pause.holds(writes, now_us)) {
    return true;
  }
  session.server().backend().wake_by(pause.until_us);
  session.block(writes ? BlockReason::write_pause : BlockReason::node_busy);
  return false;
}

bool passes_busy_script(Session& session, const CommandInfo& info) {
  const Scripts& scripts = session.server().scripts();
  if (!scripts.is_busy(session.request().now_us()) || info.has(flag::allow_busy)) {
    return true;
  }
  reject_command(session, info, std::string(scripts.busy()));
  return false;
}

bool passes_redirection(Session& session, const CommandInfo& info, Args args) {
  if (!session.server().is_cluster()) {
    return true;
  }
  const std::string error = redirection_of(session, info, args);
  if (!error.empty()) {
    count_rejected(session, info);
    session.reply().error(error);
    info.has(flag::runs_queue) ? session.multi().reset() : session.multi().abort();
  }
  return error.empty() && !session.is_blocked();
}

bool passes_data_bound(Session& session, const CommandInfo& info) {
  const auto adds_data = [](const QueuedCommand& queued) {
    return queued.command->has(flag::denyoom);
  };
  const MultiState& multi = session.multi();
  const bool adds = info.has(flag::denyoom) || (multi.is_open() && info.has(flag::runs_queue) &&
                                                std::ranges::any_of(multi.commands(), adds_data));
  if (!adds || !session.server().backend().replica().is_data_full()) {
    return true;
  }
  count_rejected(session, info);
  reject_command(session, info, std::string(oom_error));
  return false;
}

// Never sheds a transaction, because a part of it would be wrong, or a muted client, which would
// not see the error. Scripts and blocking commands are served, too: their clients expect to wait.
bool passes_load_shedding(Session& session, const CommandInfo& command) {
  if ((!session.load().is_shed() && !session.are_replies_lost()) || session.multi().is_open() ||
      command.has(flag::runs_script)) {
    return true;
  }
  if (session.are_replies_lost() && command.has(flag::readonly)) {
    return false;  // nobody would get the reply
  }
  const bool may_shed = session.load().is_shed() && command.has(flag::on_data) &&
                        takes_keys(command) && !command.has(flag::blocking) &&
                        !session.replies().is_muted();
  if (!may_shed || !session.load().refuses(session.request().queue_delay_us())) {
    return true;
  }
  count_rejected(session, command);
  session.reply().error("TRYAGAIN this node gets more requests than it can serve; retry later");
  return false;
}

bool admit_command(Session& session, const CommandInfo& command, Args args) {
  return passes_permissions(session, command, args) && passes_subscriber_mode(session, command) &&
         passes_pause(session, command, args) && passes_busy_script(session, command) &&
         passes_redirection(session, command, args) && passes_data_bound(session, command) &&
         passes_load_shedding(session, command);
}

}  // namespace

void dispatch(Session& session, Args args) {
  MultiState& multi = session.multi();
  const CommandInfo* command = resolve_command(session, args);
  if (command == nullptr) {
    if (multi.is_open()) {
      multi.abort();
    } else {
      session.request().set_trace_context(nullptr);  // it was meant for this command
    }
    return;
  }
  session.request().set_command(*command);
  Forwarding& forwarding = session.forwarding();
  // The leader may have run it already, so nothing here may refuse it.
  if (forwarding.is_active() && forwarding.advance(*command, args)) [[unlikely]] {
    return;
  }
  if (!admit_command(session, *command, args)) {
    return;
  }
  if (multi.is_open() && !command->has(flag::never_queued)) {
    multi.enqueue(*command, args, session.reply());
  } else {
    session.executor().run(*command, args);
    if (forwarding.is_active()) [[unlikely]] {
      (void)forwarding.advance(*command, args);
    }
  }
}

}  // namespace starling::resp
