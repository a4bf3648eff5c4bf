// The user of a session, and the commands that this user may run.
#include <algorithm>
#include <utility>

#include "server/resp/scripting/scripts.h"
#include "server/resp/session/client_line.h"
#include "server/resp/session/session.h"
#include "server/resp/table/command_keys.h"
#include "server/resp/table/sort_options.h"

namespace starling::resp {
namespace {

std::string_view reason_of(Denial denial) {
  return denial == Denial::key ? "key" : denial == Denial::channel ? "channel" : "command";
}

// Redis reads keys that the request does not name only for users who may read all keys.
std::string_view refused_option(const User& user, const CommandInfo& info,
                                std::span<const std::string_view> args) {
  if (info.name == "crdt.conflicts" && !user.may_read_any_key(info)) {
    return "NOPERM this user has no permissions to access all keys, whose lost values are listed";
  }
  if (!names_keys_by_patterns(info) || user.may_read_any_key(info)) {
    return {};
  }
  for (const SortOption& option : sort_options(args)) {
    if (option.name == SortOption::Name::by && key_pattern(args[option.argument])) {
      return "ERR BY option of SORT denied due to insufficient ACL permissions.";
    }
    if (option.name == SortOption::Name::get) {
      return "ERR GET option of SORT denied due to insufficient ACL permissions.";
    }
  }
  return {};
}

}  // namespace

// ---------------------------------------------------------------- the user

bool Session::needs_login() const { return !logged_in_ && !server_.users().is_open(); }

void Session::log_out() {
  user_ = server_.users().default_user();
  logged_in_ = server_.users().is_open();
  is_provisional_ = server_.users().is_provisional(user_);
  login.reset();
  take_rights();
}

void Session::log_in(std::shared_ptr<const User> user) {
  user_ = std::move(user);
  logged_in_ = true;
  is_provisional_ = server_.users().is_provisional(user_);
  take_rights();
}

void Session::trust() {
  is_trusted_ = true;
  take_rights();
}

void Session::take_rights() {
  const bool is_stranger = needs_login() && !is_trusted_;
  has_all_rights_ = is_trusted_ || (!is_stranger && !is_provisional_ && user_->allows_everything());
  parser_.set_limits(is_stranger ? RequestParser::Limits::unauthenticated()
                                 : server_.parser_limits());
}

// Ends the session if its user was removed, has changed since a provisional login, or may no longer
// hear what it has subscribed to.
void Session::users_changed() {
  if (is_trusted_) {
    return;
  }
  auto user = server_.users().find(user_->name);
  const auto may_hear = [&](const Names& names, bool are_patterns) {
    return std::ranges::all_of(
        names, [&](const std::string& name) { return user->allows_channel(name, are_patterns); });
  };
  if (!user || (is_provisional_ && logged_in_ && user->describe() != user_->describe()) ||
      !(may_hear(channels, false) && may_hear(shards, false) && may_hear(patterns, true))) {
    user_ = server_.users().default_user();
    logged_in_ = false;
    has_all_rights_ = false;
    close();
    schedule_flush();
    return;
  }
  user_ = std::move(user);
  is_provisional_ = server_.users().is_provisional(user_);
  take_rights();
}

// ---------------------------------------------------------------- checks

void Session::note_denial(std::string_view reason, std::string_view context,
                          std::string_view object, std::string_view user) {
  const replica::Now now = server_.backend().now();
  DenialLog::Entry denial{.reason = reason,
                          .context = context,
                          .object = std::string(object),
                          .user = std::string(user),
                          .client = client_line(*this, now.monotonic_us),
                          .unix_ms = now.unix_ms};
  if (context == "lua") {
    script_output_.deny(std::move(denial));
  } else if (!exec_.is_repeat) {
    server_.users().denials().note(std::move(denial));
  }
}

void Session::audit(std::string action) {
  // A script may repeat a flush any number of times.
  if (server_.options().access_tools != nullptr &&
      std::ranges::find(audited_, action, &Audited::action) == audited_.end()) {
    audited_.push_back({std::move(action), user_->name});
  }
}

bool Session::is_forbidden(const Command& command, Args args) {
  server_.users().refresh();  // the users may have changed in this tick
  if (has_all_rights_ || closing_) {
    return closing_;
  }
  const CommandInfo& info = *command.info;
  std::string problem;
  const bool lacks_login = needs_login() && !info.has(flag::no_auth);
  if (lacks_login ? !server_.users().are_known()
                  : is_provisional_ && (info.has(flag::admin) || info.has(flag::pubsub))) {
    problem = "LOADING " + std::string(server_.users().why_unknown());
  } else if (lacks_login) {
    problem = "NOAUTH Authentication required.";
  } else if (const Verdict verdict = user_->check(info, args); verdict.denial != Denial::none) {
    const bool is_command = verdict.denial == Denial::command;
    const std::string_view reason = reason_of(verdict.denial);
    note_denial(reason, multi ? "multi" : "toplevel", is_command ? info.name : args[verdict.place],
                user_->name);
    problem = "NOPERM this user has no permissions to " +
              (is_command ? "run the '" + std::string(info.name) + "' command"
                          : "access one of the " + std::string(reason) + "s used as arguments");
  } else {
    problem = refused_option(*user_, info, args);
  }
  if (problem.empty()) {
    return false;
  }
  ++server_.statistics().commands[&info].rejected;
  refuse(info, problem);
  return true;
}

bool Session::has_become_forbidden(const CommandInfo& info, Args args, ReplyWriter& reply) {
  const Verdict verdict = user_->check(info, args);
  if (verdict.denial == Denial::none) {
    return false;
  }
  note_denial(reason_of(verdict.denial), "multi",
              verdict.denial == Denial::command ? info.name : args[verdict.place], user_->name);
  reply.error(
      "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "
      "call. This command is no longer allowed for the following reason: " +
      std::string(verdict.denial == Denial::command
                      ? "no permission to execute the command or subcommand"
                  : verdict.denial == Denial::key
                      ? "no permission to touch the specified keys"
                      : "no permission to access one of the channels used as arguments"));
  return true;
}

std::string_view Session::script_denial(const CommandInfo& info, Args args) {
  if (has_all_rights_) {
    return {};
  }
  const Verdict verdict = user_->check(info, args);
  if (verdict.denial == Denial::none) {
    return refused_option(*user_, info, args);
  }
  note_denial(reason_of(verdict.denial), "lua",
              verdict.denial == Denial::command ? info.name : args[verdict.place], user_->name);
  switch (verdict.denial) {
    case Denial::key:
      return "ERR The user executing the script can't access at least one of the keys mentioned in "
             "the command arguments";
    case Denial::channel:
      return "ERR The user executing the script can't publish to the channel mentioned in the "
             "command";
    default:
      return "ERR The user executing the script can't run this command or subcommand";
  }
}

}  // namespace starling::resp
