// ACL: the users of the cluster and their permissions.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "crdt/types/string.h"
#include "server/resp/access/user_changes.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"
#include "server/resp/users_file.h"

namespace starling::resp {
namespace {

constexpr std::string_view name_of_default_user = "default";

std::string quoted_name(std::string_view name) {
  return "'" + std::string(name.substr(0, 128)) + "'";
}

// ---------------------------------------------------------------- changes

void setuser(Call& call) {
  const std::string_view name = call[2];
  constexpr std::string_view forbidden(" \t\n\v\f\r\0", 7);
  if (name.find_first_of(forbidden) != std::string_view::npos) {
    call.reply.error("ERR Usernames can't contain spaces or null characters");
    return;
  }
  if (!call.elements_fit(2)) {
    return;
  }
  const auto rules = join_selectors(call.args.subspan(3));
  if (!rules) {
    call.reply.error("ERR Unmatched parenthesis in acl selector starting at '" +
                     rules.error().message + "'.");
    return;
  }
  if (change_user(call, name, *rules)) {
    call.reply.ok();
  }
}

void deluser(Call& call) {
  const auto names = call.args.subspan(2);
  if (std::ranges::find(names, name_of_default_user) != names.end()) {
    call.reply.error("ERR The 'default' user cannot be removed");
    return;
  }
  std::int64_t removed = 0;
  const auto remove = [&](UserStore& store) {
    UserMap users = users_of(store.read());
    for (const std::string_view name : names) {
      if (const auto found = users.find(name); found != users.end()) {
        store.remove(name);
        call.session.audit("ACL DELUSER " + std::string(name));
        users.erase(found);
        ++removed;
      }
    }
  };
  if (with_users(call, Access::write, remove)) {
    call.reply.integer(removed);
  }
}

// ---------------------------------------------------------------- users

// Within EXEC, commands before this one may have changed users.
Users::ByName users_seen_by(const Call& call) {
  if (call.tx == nullptr) {
    return call.server.users().all();
  }
  Users::ByName seen;
  for (auto& [name, user] : users_of(UserStore(*call.tx).read())) {
    seen.emplace(name, std::make_shared<const User>(std::move(user)));
  }
  return seen;
}

std::shared_ptr<const User> find_user(const Call& call, std::string_view name) {
  const auto users = users_seen_by(call);
  const auto found = users.find(name);
  return found == users.end() ? nullptr : found->second;
}

void describe_selector(ReplyWriter& reply, const Selector& selector) {
  reply.bulk("commands");
  reply.bulk(selector.describe_commands());
  reply.bulk("keys");
  reply.bulk(selector.describe_keys());
  reply.bulk("channels");
  reply.bulk(selector.describe_channels());
}

void getuser(Call& call) {
  const auto user = find_user(call, call[2]);
  if (!user) {
    call.reply.nil();
    return;
  }
  call.reply.map(6);
  call.reply.bulk("flags");
  const auto flags = user->flags();
  call.reply.set(flags.size());
  for (const std::string_view flag : flags) {
    call.reply.bulk(flag);
  }
  call.reply.bulk("passwords");
  call.reply.array(user->passwords.size());
  for (const Password& password : user->passwords) {
    call.reply.bulk(password.text());
  }
  describe_selector(call.reply, user->selectors.front());
  call.reply.bulk("selectors");
  call.reply.array(user->selectors.size() - 1);
  for (std::size_t i = 1; i < user->selectors.size(); ++i) {
    call.reply.map(3);
    describe_selector(call.reply, user->selectors[i]);
  }
}

std::string line_about_user(const User& user) {
  return "user " + user.name + " " + user.describe();
}

void list_users(Call& call) {
  const auto users = users_seen_by(call);
  call.reply.array(users.size());
  for (const auto& [name, user] : users) {
    call.reply.bulk(line_about_user(*user));
  }
}

void name_users(Call& call) {
  const auto users = users_seen_by(call);
  call.reply.array(users.size());
  for (const auto& [name, user] : users) {
    call.reply.bulk(name);
  }
}

void whoami(Call& call) { call.reply.bulk(call.session.auth().user()->name); }

// ---------------------------------------------------------------- the file

// True if kvd has a file of users. Otherwise answers Redis's error.
bool has_users_file(const Call& call) {
  const AccessTools* const tools = call.server.options().access_tools;
  if (tools != nullptr && !tools->users_file().empty()) {
    return true;
  }
  call.reply.error(
      "ERR This Redis instance is not configured to use an ACL file. You may want to specify users "
      "via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis "
      "configuration file set) in order to store users in the Redis configuration.");
  return false;
}

// False if the file would open a cluster that needs a login. The user `default` stays as it is if
// the file has none, where Redis gives it all permissions.
bool replace_users(UserStore& store, const UserMap& users) {
  const UserMap before = users_of(store.read());
  const std::string default_name(name_of_default_user);
  const auto new_default = users.find(default_name);
  if (new_default != users.end() && new_default->second.is_open() &&
      !before.at(default_name).is_open()) {
    return false;
  }
  for (const auto& [name, user] : before) {
    if (!users.contains(name) && name != default_name) {
      store.remove(name);
    }
  }
  // An unchanged user is written, too: that revokes the grants that this node has not seen.
  for (auto [name, user] : users) {
    if (const auto known = before.find(name); known != before.end()) {
      user.keep_database_limit(known->second);
    }
    store.write(user);
  }
  return true;
}

void load_users(Call& call) {
  if (!has_users_file(call)) {
    return;
  }
  AccessTools& tools = *call.server.options().access_tools;
  const auto refuse = [&](const std::string& why) {
    call.reply.error("ERR " + tools.users_file() + ": " + why +
                     ". No change to the previously active ACL rules was performed");
  };
  const auto text = tools.read_users();
  if (!text) {
    refuse(text.error().message);
    return;
  }
  WantedKeys wanted(call);
  auto users = parse_users_file(
      *text, [&](std::string_view password) { return tools.digest(password); },
      [&](const User& user) {
        const auto stored = call.server.users().find(user.name);  // keeps its salt
        return wanted.of(stored && user.passwords.empty() ? *stored : user);
      });
  if (wanted.must_wait()) {
    return;
  }
  if (!users) {
    refuse(users.error().message);
    return;
  }
  bool is_replaced = false;
  const auto replace = [&](UserStore& store) {
    is_replaced = replace_users(store, *users);
    if (is_replaced) {
      call.session.audit("ACL LOAD");
    }
  };
  if (!with_users(call, Access::write, replace)) {
    return;
  }
  if (is_replaced) {
    call.reply.ok();
  } else {
    refuse(
        "its user 'default' needs no password, which would open all nodes to everybody; change "
        "that line, or first run ACL SETUSER default on nopass");
  }
}

void save_users(Call& call) {
  if (!has_users_file(call)) {
    return;
  }
  std::string text;
  for (const auto& [name, user] : call.server.users().all()) {
    text += line_about_user(*user) + "\n";
  }
  if (const auto written = call.server.options().access_tools->write_users(text); !written) {
    call.reply.error("ERR There was an error trying to save the ACLs: " + written.error().message);
    return;
  }
  call.reply.ok();
}

// ---------------------------------------------------------------- permissions

void list_categories(Call& call) {
  if (call.size() > 3) {
    call.wrong_subcommand();
    return;
  }
  const CommandCatalog& catalog = CommandCatalog::get();
  if (call.size() == 2) {
    call.reply.array(catalog.categories().size());
    for (const auto& category : catalog.categories()) {
      call.reply.bulk(category.name);
    }
    return;
  }
  const auto* const category = catalog.category(call[2]);
  if (category == nullptr) {
    call.reply.error("ERR Unknown category " + quoted_name(call[2]));
    return;
  }
  call.reply.array(category->members.count());
  for (std::size_t i = 0; i < catalog.commands().size(); ++i) {
    if (category->members.test(i)) {
      call.reply.bulk(catalog.commands()[i]->name);
    }
  }
}

void dryrun(Call& call) {
  const auto user = find_user(call, call[2]);
  if (!user) {
    call.reply.error("ERR User " + quoted_name(call[2]) + " not found");
    return;
  }
  const auto args = call.args.subspan(3);
  const CommandInfo* const command = command_of(args);
  if (command == nullptr) {
    call.reply.error("ERR Command " + quoted_name(args[0]) + " not found");
    return;
  }
  const CommandInfo& info = *command;
  if (!info.takes(args.size())) {
    call.reply.error("ERR wrong number of arguments for '" + std::string(info.name) + "' command");
    return;
  }
  const Verdict verdict = user->check(info, args);
  const std::string what = verdict.denial == Denial::key ? "key" : "channel";
  switch (verdict.denial) {
    case Denial::none:
      call.reply.ok();
      break;
    case Denial::command:
      call.reply.bulk("This user has no permissions to run the '" + std::string(info.name) +
                      "' command");
      break;
    default:
      call.reply.bulk("This user has no permissions to access the '" +
                      std::string(args[verdict.place]) + "' " + what);
      break;
  }
}

void genpass(Call& call) {
  constexpr std::int64_t max_bits = 4096;
  std::int64_t bits = 256;
  if (call.size() > 3) {
    call.wrong_subcommand();
    return;
  }
  if (call.size() == 3) {
    const auto asked = call.integer(2);
    if (!asked) {
      return;
    }
    bits = *asked;
  }
  if (bits <= 0 || bits > max_bits) {
    call.reply.error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to 4096");
    return;
  }
  if (!call.server.users().keys().available()) {
    call.reply.error("ERR this server has no passwords");
    return;
  }
  call.reply.bulk(
      call.server.users().keys().tools().random_digits(static_cast<std::size_t>((bits + 3) / 4)));
}

// ---------------------------------------------------------------- ACL LOG

void show_denials(Call& call) {
  DenialLog& denials = call.server.users().denials();
  std::int64_t max = 10;
  if (call.size() > 3) {
    call.wrong_subcommand();
    return;
  }
  if (call.size() == 3 && is_word(call[2], "RESET")) {
    denials.clear();
    call.reply.ok();
    return;
  }
  if (call.size() == 3) {
    const auto asked = call.integer(2);
    if (!asked) {
      return;
    }
    max = std::max<std::int64_t>(*asked, 0);
  }
  const std::size_t count = std::min(denials.entries().size(), static_cast<std::size_t>(max));
  const std::uint64_t now_ms = call.server.backend().now().unix_ms;
  call.reply.array(count);
  for (std::size_t i = 0; i < count; ++i) {
    const DenialLog::Entry& entry = denials.entries()[i];
    call.reply.map(10);
    call.reply.bulk("count");
    call.reply.integer(static_cast<std::int64_t>(entry.count));
    call.reply.bulk("reason");
    call.reply.bulk(entry.reason);
    call.reply.bulk("context");
    call.reply.bulk(entry.context);
    call.reply.bulk("object");
    call.reply.bulk(entry.object);
    call.reply.bulk("username");
    call.reply.bulk(entry.user);
    call.reply.bulk("age-seconds");
    call.reply.number(static_cast<double>(now_ms - std::min(now_ms, entry.unix_ms)) / 1000);
    call.reply.bulk("client-info");
    call.reply.bulk(entry.client);
    for (const auto& [name, number] : {std::pair("entry-id", entry.id),
                                       {"timestamp-created", entry.first_ms},
                                       {"timestamp-last-updated", entry.unix_ms}}) {
      call.reply.bulk(name);
      call.reply.integer(static_cast<std::int64_t>(number));
    }
  }
}

// Any rule may hold a password.
bool is_setuser_secret(Args /*args*/, std::size_t i) { return i > 1; }

}  // namespace

CommandRows user_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"acl", nullptr, -2, no_flags, no_keys,
     Group::server, "6.0.0", ReplyShape::mixed, "subcommand ...",
     "Users and their permissions", "that of the subcommand"},
    {"acl|cat", list_categories, -2, noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::set, "[category]",
     "The categories of commands, or the commands of one", "O(N) for the commands"},
    {"acl|deluser", deluser, -3, admin | noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::integer, "username [username ...]",
     "Removes users on all nodes, and ends their connections", "O(N) for all users",
     "A removed user stays removed, whatever another node grants meanwhile."},
    {"acl|dryrun", dryrun, -4, admin | noscript | loading | stale, no_keys,
     Group::server, "7.0.0", ReplyShape::mixed, "username command [argument ...]",
     "Whether a user may run a command", "O(N) for the rules of the user"},
    {"acl|genpass", genpass, -2, noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::bulk, "[bits]",
     "A random password", "O(1)"},
    {"acl|getuser", getuser, 3, admin | noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::map, "username",
     "The passwords and permissions of a user", "O(N) for the rules of the user"},
    {"acl|help", container_help, 2, loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::array, "",
     "Help on ACL", "O(1)"},
    {"acl|list", list_users, 2, admin | noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::array, "",
     "All users as lines of a users file", "O(N) for all users"},
    {"acl|load", load_users, 2, admin | noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::ok, "",
     "Makes the users of the cluster those of the file of kvd --acl-file", "O(N) for all users"},
    {"acl|log", show_denials, -2, admin | noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::mixed, "[count|RESET]",
     "The latest refused commands and logins at this node", "O(N) for the returned entries"},
    {"acl|save", save_users, 2, admin | noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::ok, "",
     "Writes all users to the file of kvd --acl-file", "O(N) for all users"},
    {"acl|setuser", setuser, -3, admin | noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::ok, "username [rule [rule ...]]",
     "Creates or changes a user, on all nodes", "O(N) for all users",
     "Of concurrent changes only permissions that all of them grant hold.", is_setuser_secret},
    {"acl|users", name_users, 2, admin | noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::array, "",
     "The names of all users", "O(N) for all users"},
    {"acl|whoami", whoami, 2, noscript | loading | stale, no_keys,
     Group::server, "6.0.0", ReplyShape::bulk, "",
     "The user of this connection", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
