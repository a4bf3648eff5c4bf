#include "server/resp/access/native_permissions.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "crdt/internal_db.h"
#include "server/resp/call.h"
#include "server/resp/server.h"
#include "server/resp/table/command_keys.h"
#include "wire/overview.h"
#include "wire/self_check.h"

namespace starling::resp {
namespace {

using wire::CommandCode;

// nullopt: the command needs only the key that it names.
std::optional<KeyUse> needed_use_of_all_keys(const wire::NativeCommand& command) {
  if (!command.has(wire::NativeCommand::reads_all_keys)) {
    return std::nullopt;
  }
  return KeyUse{.reads = true, .writes = command.has(wire::NativeCommand::writes_all_keys)};
}

wire::Error no_permission(const User& user, const std::string& what) {
  return {wire::ErrorCode::refused, "the user " + user.name + " has no permission to " + what};
}

std::optional<NativeRefusal> refusal_of(const User& user, const CommandInfo& info,
                                        std::span<const std::string_view> args) {
  const Verdict verdict = user.check(info, args);
  if (verdict.denial == Denial::none) {
    return std::nullopt;
  }
  if (verdict.denial == Denial::command) {
    return NativeRefusal{no_permission(user, "run " + upper_case(info.name)), "command",
                         std::string(info.name)};
  }
  const std::string_view kind = verdict.denial == Denial::channel ? "channel" : "key";
  const std::string_view name = args[verdict.place];
  return NativeRefusal{
      no_permission(user, "use the " + std::string(kind) + " '" + std::string(name.substr(0, 128)) +
                              "' with " + upper_case(info.name)),
      kind, std::string(name)};
}

// A backup has the users with the keys of their passwords, and a restore can create users.
std::optional<NativeRefusal> refusal_of_users(const User& user, const wire::Command& command) {
  const bool writes_users = command.code == CommandCode::restore && command.db == internal_db &&
                            !is_upload_count(command.db, command.key);
  if (command.code != CommandCode::backup && !writes_users) {
    return std::nullopt;
  }
  const std::array<std::string_view, 2> words{"acl", writes_users ? "setuser" : "list"};
  return refusal_of(user, *find_subcommand(*find_command(words[0]), words[1]), words);
}

// The permissions for a backup will do, or `CRDT.CHANGES` with any prefix.
std::optional<NativeRefusal> refusal_of_repeated_check(const User& user) {
  wire::Request backup;
  backup.commands.emplace_back().code = CommandCode::backup;
  if (!native_refusal(user, backup)) {
    return std::nullopt;
  }
  const std::array<std::string_view, 2> words{"crdt.changes", "now"};
  auto refused = refusal_of(user, *find_command(words[0]), words);
  return refused && refused->reason == "command" ? refused : std::nullopt;
}

bool is_anonymous(const User& user) {
  return user.name == "default" && std::ranges::count(user.flags(), "nopass") > 0;
}

// A native command names its database without SELECT. `begin_restore` changes which nodes the whole
// cluster admits, and the commands for all keys read every database.
std::optional<NativeRefusal> refusal_of_database(const User& user, const wire::Command& command) {
  const bool is_of_cluster =
      command.code == CommandCode::begin_restore || command.code == CommandCode::verify ||
      wire::native_command(command.code).has(wire::NativeCommand::reads_all_keys);
  const bool is_of_mirror =
      (command.code == CommandCode::get || command.code == CommandCode::set) &&
      is_upload_count(command.db, command.key);
  if (is_of_mirror ||
      (is_of_cluster ? !user.is_limited_to_databases() : user.may_use_database(command.db))) {
    return std::nullopt;
  }
  const std::string db = std::to_string(command.db);
  const std::string what = command.code == CommandCode::begin_restore ? "restore a backup"
                           : is_of_cluster                            ? "read all databases"
                                                                      : "use the database " + db;
  return NativeRefusal{no_permission(user, what + ": a rule +select|N limits it to some databases"),
                       "command", "select"};
}

}  // namespace

std::optional<NativeRefusal> native_refusal(const User& user, const wire::Request& request) {
  for (const wire::Command& command : request.commands) {
    if (wire::is_overview(command)) {
      continue;
    }
    if (wire::is_self_check(command)) {  // every user may ask for the first one after a start
      if (auto refused = command.number != 0 ? refusal_of_repeated_check(user) : std::nullopt) {
        return refused;
      }
      continue;
    }
    if (auto refused = refusal_of_users(user, command)) {
      return refused;
    }
    if (auto refused = refusal_of_database(user, command)) {
      return refused;
    }
    if (command.code == CommandCode::verify && is_anonymous(user) && !may_see_data(user)) {
      return NativeRefusal{no_permission(user, "verify, which names keys; log in"), "key", "*"};
    }
    const wire::NativeCommand& row = wire::native_command(command.code);
    const std::optional<KeyUse> needed_use = needed_use_of_all_keys(row);
    std::vector<std::string_view> args;
    const CommandInfo* info = nullptr;
    if (row.permission.empty()) {
      args.assign(command.args.begin(), command.args.end());
      info = args.empty() ? nullptr : find_command(args[0]);
      if (info != nullptr && !info->subcommands.empty() && args.size() > 1) {
        info = find_subcommand(*info, args[1]);
      }
      if (info == nullptr || !info->takes(args.size())) {
        continue;  // the command is refused later, with its reason
      }
    } else {
      info = find_command(row.permission);
      args = {row.permission, command.key};
    }
    const auto use_of_all_keys =
        patterns_of_keys(*info, args).empty() ? needed_use : KeyUse{.reads = true};
    if (use_of_all_keys && !user.may_use_any_key(*info, *use_of_all_keys)) {
      return NativeRefusal{no_permission(user, "run " + upper_case(info->name) + " with all keys"),
                           "command", std::string(info->name)};
    }
    const bool has_key = command.code != CommandCode::begin_restore;
    if (auto refused = refusal_of(user, *info, args);
        refused && !needed_use && (has_key || refused->reason == "command")) {
      return refused;
    }
  }
  return std::nullopt;
}

void note_denial(Server& server, std::string_view reason, std::string object, std::string user,
                 std::string_view remote) {
  // Clients read all of these fields, and split them at each space.
  std::string client = "id=0 addr=" + std::string(remote) +
                       " laddr= fd=-1 name= age=0 idle=0 flags=N db=0 sub=0 psub=0 ssub=0 multi=-1"
                       " qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0"
                       " tot-mem=0 events=r cmd=NULL user=" +
                       (reason == "auth" ? "default" : user) + " redir=-1 resp=2";
  server.users().denials().note({.reason = reason,
                                 .context = "toplevel",
                                 .object = std::move(object),
                                 .user = std::move(user),
                                 .client = std::move(client),
                                 .unix_ms = server.backend().now().unix_ms});
}

std::string_view native_name(const wire::Request& request) {
  if (request.commands.size() != 1) {
    return "batch";
  }
  const wire::Command& command = request.commands.front();
  const std::string_view name = wire::native_command(command.code).permission;
  if (!name.empty()) {
    return name;
  }
  const CommandInfo* info = command.args.empty() ? nullptr : find_command(command.args.front());
  return info == nullptr ? "unknown" : info->name;
}

bool may_see_data(const User& user) {
  return may_see_status(user) && user.may_read_all_databases(*find_command("crdt.conflicts"));
}

bool may_see_status(const User& user) {
  return user.check(*find_command(status_command), {&status_command, 1}).denial == Denial::none;
}

}  // namespace starling::resp
