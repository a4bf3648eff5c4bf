// Finds the command of a request, decides whether it may run, runs it and counts it.
#include <string>
#include <utility>

#include "server/resp/cluster_nodes.h"
#include "server/resp/protocol/arguments.h"
#include "server/resp/session/session_turns.h"
#include "server/resp/table/command_keys.h"
#include "server/resp/table/refusals.h"
#include "server/resp/table/request_problems.h"
#include "wire/resp/key_slot.h"

namespace starling::resp {
namespace {

bool leaves_subscriptions(std::string_view name) {
  return name == "ping" || name == "subscribe" || name == "unsubscribe" || name == "psubscribe" ||
         name == "punsubscribe" || name == "ssubscribe" || name == "sunsubscribe" ||
         name == "quit" || name == "reset";
}

bool runs_within_multi(std::string_view name) {
  return name == "exec" || name == "discard" || name == "multi" || name == "watch" ||
         name == "quit" || name == "reset";
}

}  // namespace

void Session::error(std::string_view text) {
  reply_.error(text);
  schedule_flush();
}

// Answers why a command does not run, and aborts its transaction. If the command is EXEC, this is
// the end of the transaction.
void Session::refuse(const CommandInfo& info, const std::string& why) {
  if (info.name == "exec") {
    error("EXECABORT Transaction discarded because of: " + why);
    multi.reset();
    unwatch();
    return;
  }
  error(why);
  if (multi) {
    multi->aborted = true;
  }
}

void Session::end(Offence offence) {
  offence_ = offence;
  closing_ = true;
  schedule_flush();
}

// Finds the command of a request. Answers the error and returns null if there is none.
const Command* Session::resolve(Args args) {
  const Command* command = server_.registry().find(args[0]);
  if (command == nullptr) {
    error(refusal_of(args).value_or(unknown_command(args)));
    return nullptr;
  }
  if (!command->info->subcommands.empty() && args.size() > 1) {
    const Command* sub = server_.registry().find_subcommand(*command, args[1]);
    if (sub == nullptr) {
      error(refusal_of(args).value_or("ERR unknown subcommand " + quoted(args[1]) + ". Try " +
                                      upper_case(command->info->name) + " HELP."));
      return nullptr;
    }
    command = sub;
  }
  if (!command->info->takes(args.size()) || command->run == nullptr) {
    ++server_.statistics().commands[command->info].rejected;
    const std::string why =
        "wrong number of arguments for '" + std::string(command->info->name) + "' command";
    refuse(*command->info, command->info->name == "exec" ? why : "ERR " + why);
    return nullptr;
  }
  if (const auto problem = overlong_key(*command->info, args)) {
    ++server_.statistics().commands[command->info].rejected;
    error(*problem);
    return nullptr;
  }
  return command;
}

void Session::execute(Args args) {
  if (is_word(args[0], "POST") || is_word(args[0], "HOST:")) {
    end(Offence::http);  // probably a browser, perhaps misused by a web page to send commands
    return;
  }
  const Command* command = resolve(args);
  if (command == nullptr) {
    if (multi) {
      multi->aborted = true;
    } else {
      trace_context.reset();  // it was meant for this command
    }
    return;
  }
  const std::string_view name = command->info->name;
  last_command = name;
  if (!has_all_rights_ && is_forbidden(*command, args)) {
    return;
  }
  if (listens() && reply_.protocol() == Protocol::resp2 && !leaves_subscriptions(name)) {
    error("ERR Can't execute '" + std::string(name) +
          "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
          "context");
    return;
  }
  if (now_.monotonic_us < server_.pause().until_us && waits_for_pause(*command, args)) {
    return;
  }
  if (server_.scripts().is_busy(now_.monotonic_us) && !command->info->has(flag::allow_busy)) {
    refuse(*command->info, std::string(server_.scripts().busy()));
    return;
  }
  if (knows_members && !multi && takes_keys(*command->info) && tells_members(args)) {
    return;
  }
  if (is_too_late(*command)) {
    return;
  }
  if (multi && !runs_within_multi(name)) {
    queue(*command, args);
  } else {
    run(*command, args);
  }
}

// A client for Redis Cluster looks for other nodes when a node answers MOVED. Some do so only then,
// and would wait for a dead node for ever. So each READONLY connection is told once after a member
// has gone or come.
bool Session::tells_members(Args args) {
  const std::uint64_t changes = server_.member_changes();
  if (std::exchange(knows_members, changes) == changes) {
    return false;
  }
  const ClusterNode nearest = cluster_nodes(server_, *this).front();
  const auto keys = key_positions(*server_.registry().find(args[0])->info, args);
  const std::uint16_t slot = keys.empty() ? 0 : key_slot(args[keys.front()]);
  error("MOVED " + std::to_string(slot) + " " + nearest.host + ":" + std::to_string(nearest.port));
  return true;
}

void Session::queue(const Command& command, Args args) {
  if (command.info->has(flag::no_multi)) {
    error("ERR Command not allowed inside a transaction");
    multi->aborted = true;
    return;
  }
  const std::size_t bytes = sizeof(Queued) + bytes_of(args) + args.size() * sizeof(std::string);
  if (multi->commands.size() >= server_.options().max_queued_commands ||
      multi->bytes + bytes > server_.options().max_queued_bytes) {
    error("ERR the transaction is too large: it may hold " +
          std::to_string(server_.options().max_queued_commands) + " commands and " +
          std::to_string(server_.options().max_queued_bytes) + " bytes");
    multi->aborted = true;
    return;
  }
  multi->bytes += bytes;
  multi->commands.push_back({&command, {args.begin(), args.end()}});
  reply_.simple("QUEUED");
}

void Session::run(const Command& command, Args args) {
  if (server_.options().traces != nullptr) {
    begin_trace(command);
  }
  if (command.on_data) {
    run_on_data(command, args);
    return;
  }
  Call call{server_, *this, *command.info, args, reply_, nullptr, db};
  run_and_count(call, command.run);
  if (awaits_ == Awaits::nothing) {  // otherwise the command would run again at once
    server_.backend().want_tick(bytes_of(args));
  }
}

void Session::tell_monitors(const Call& call) {
  if (!has_told_monitors_) {
    server_.monitors().notify(Monitors::line(call, now_.unix_ms, remote_));
  }
}

void Session::run_and_count(Call& call, Handler handler) {
  const std::uint64_t begun_us = now_.monotonic_us;
  const std::uint64_t errors_before = errors_;
  const std::size_t reply_begin = call.reply.size();
  const KeyspaceLookups looks_before = server_.statistics().looks;
  handler(call);
  if (awaits_ != Awaits::nothing || exec_.is_repeat ||
      (call.tx != nullptr && call.tx->must_retry())) {
    server_.statistics().looks = looks_before;  // the command counts in another run
    script_output_.end_script(true);
    if (awaits_ == Awaits::element && server_.monitors().any()) {
      tell_monitors(call);  // when it begins to wait, as in Redis
      has_told_monitors_ = true;
    }
    return;
  }
  now_ = server_.backend().now();
  if (server_.monitors().any()) {
    tell_monitors(call);
  }
  script_output_.end_script(false);
  const std::uint64_t took_us =
      long_ && long_->run ? long_->run->busy_us()
                          : now_.monotonic_us - (call.counts_wait ? asked_since_us_ : begun_us);
  CommandCounts& counts = server_.statistics().commands[&call.info];
  ++counts.calls;
  counts.us += took_us;
  counts.latency.note(took_us);
  if (errors_ > errors_before && !call.reply.error_at(reply_begin).empty()) {
    ++counts.failed;  // EXEC does not fail with one of its commands
  } else if (call.info.group == Group::scripting &&
             (call.info.name.ends_with("|flush") || call.info.name.ends_with("|restore"))) {
    audit(upper_case(call[0]) + " " + upper_case(call[1]));
  }
  server_.latency_monitor().note(call.info, took_us, now_.unix_ms);
  if (!call.info.has(flag::skip_slowlog)) {
    server_.slow_log().note(call.info, call.args, took_us, now_.unix_ms / 1000, {remote_, name});
  }
}

}  // namespace starling::resp
