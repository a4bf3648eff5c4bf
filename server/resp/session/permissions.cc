#include "server/resp/session/permissions.h"

#include <utility>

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
std::string_view refused_option(const User& user, const CommandInfo& info, Args args) {
  if (info.has(flag::reads_all_keys) && !user.may_read_any_key(info)) {
    return "NOPERM this user has no permissions to access all keys, whose lost values are listed";
  }
  if (info.keys.search != KeySearch::sort_options || user.may_read_any_key(info)) {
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

// Adds the client and the time.
void log_denial(Session& session, DenialLog::Entry entry) {
  const replica::Now now = session.server().backend().now();
  entry.client = client_line(session, now.monotonic_us);
  entry.unix_ms = now.unix_ms;
  if (entry.context == "lua") {
    session.effects().script_output().deny(std::move(entry));
  } else if (!session.executor().is_repeat()) {
    session.server().users().denials().note(std::move(entry));
  }
}

Denial check_and_log(Session& session, const CommandInfo& info, Args args,
                     std::string_view context) {
  const User& user = *session.auth().user();
  const auto [denial, position] = user.check(info, args);
  if (denial != Denial::none) {
    log_denial(session,
               {.reason = reason_of(denial),
                .context = context,
                .object = std::string(denial == Denial::command ? info.name : args[position]),
                .user = user.name,
                .client = {}});
  }
  return denial;
}

}  // namespace

void log_failed_login(Session& session, std::string_view command, std::string_view user) {
  log_denial(session, {.reason = "auth",
                       .context = "toplevel",
                       .object = std::string(command),
                       .user = std::string(user),
                       .client = {}});
}

std::string request_denial(Session& session, const CommandInfo& info, Args args) {
  const AuthState& auth = session.auth();
  Users& users = session.server().users();
  const bool lacks_login = auth.needs_login() && !info.has(flag::no_auth);
  if (lacks_login ? !users.are_known()
                  : auth.is_provisional() && (info.has(flag::admin) || info.has(flag::pubsub))) {
    return "LOADING " + std::string(users.why_unknown());
  }
  if (lacks_login) {
    return "NOAUTH Authentication required.";
  }
  const Denial denial =
      check_and_log(session, info, args, session.multi().is_open() ? "multi" : "toplevel");
  if (denial == Denial::none) {
    return std::string(refused_option(*auth.user(), info, args));
  }
  return "NOPERM this user has no permissions to " +
         (denial == Denial::command
              ? "run the '" + std::string(info.name) + "' command"
              : "access one of the " + std::string(reason_of(denial)) + "s used as arguments");
}

std::string exec_denial(Session& session, const CommandInfo& info, Args args) {
  const Denial denial =
      session.auth().is_unrestricted() ? Denial::none : check_and_log(session, info, args, "multi");
  if (denial == Denial::none) {
    return {};
  }
  return "NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
         "EXEC call. This command is no longer allowed for the following reason: no permission "
         "to " +
         std::string(denial == Denial::command ? "execute the command or subcommand"
                     : denial == Denial::key   ? "touch the specified keys"
                                               : "access one of the channels used as arguments");
}

std::string_view script_denial(Session& session, const CommandInfo& info, Args args) {
  if (session.auth().is_unrestricted()) {
    return {};
  }
  switch (check_and_log(session, info, args, "lua")) {
    case Denial::none:
      return refused_option(*session.auth().user(), info, args);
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
