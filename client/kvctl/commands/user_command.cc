// The command user: ACL commands for all shards, without a password on the command line.
#include <algorithm>
#include <iostream>
#include <optional>
#include <string>
#include <unistd.h>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/node_redis.h"
#include "client/kvctl/base/password.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "common/error.h"
#include "common/text/editor_text.h"

namespace starling::cli {
namespace {

std::string new_password(const std::string& user) {
  if (::isatty(STDIN_FILENO) == 1) {
    const auto typed = ask_for_password("New password of " + user + ": ");
    return typed == ask_for_password("Once more: ") ? typed.value_or("") : "";
  }
  std::string line;
  std::getline(std::cin, line);
  return std::string(bare_line(line));
}

// The error is about the usage.
Expected<std::vector<std::string>> acl_words(const std::vector<std::string>& args) {
  const std::string& action = args.front();
  if (action == "list" && args.size() == 1) {
    return std::vector<std::string>{"ACL", "LIST"};
  }
  if (action == "remove" && args.size() == 2) {
    return std::vector<std::string>{"ACL", "DELUSER", args[1]};
  }
  if (action == "set" && args.size() > 2) {
    std::vector<std::string> words{"ACL", "SETUSER"};
    words.insert(words.end(), args.begin() + 1, args.end());
    return words;
  }
  if (action != "password" || args.size() != 2) {
    return errors::invalid("requires list, set NAME RULE..., password NAME or remove NAME");
  }
  const std::string password = new_password(args[1]);
  if (password.empty()) {
    return errors::invalid("the password is empty, or the two differ; nothing was changed");
  }
  return std::vector<std::string>{"ACL", "SETUSER", args[1], "resetpass", ">" + password};
}

// `password` would create a mistyped user, and leave the old password of the real one valid.
std::optional<Failure> change_user(Session& session, const std::vector<std::string>& words,
                                   bool must_exist) {
  auto redis = open_node_redis(session);
  if (!redis) {
    return redis.error();
  }
  auto reply = must_exist ? redis->call({"ACL", "GETUSER", words[2]}) : migration::RedisReply();
  if (reply && must_exist && reply->parts.empty()) {
    Failure failure = usage_failure(fmt::format("user: there is no user '{}'", words[2]),
                                    "`kvctl user list` shows all");
    failure.exit = exit_not_found;
    failure.code = "not_found";
    return failure;
  }
  reply = reply ? redis->call(std::vector<std::string_view>(words.begin(), words.end())) : reply;
  if (reply) {
    return std::nullopt;
  }
  return describe({ErrorCode::bad_request, reply.error().message}, "user", session.where());
}

}  // namespace

// A shard that fails does not keep the change from the other ones: it may be a revocation.
int run_user(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto words = acl_words(call.args);
  if (!words) {
    return fail(globals, usage_failure("user: " + words.error().message, "kvctl help user"));
  }
  auto shards = known_shards(session, session.client());
  if (!shards) {
    return fail(globals, session, "user", shards.error());
  }
  const std::string& action = call.args.front();
  int exit = exit_ok;
  for (Shard& shard : *shards) {
    const std::string& name = shard.route.claim.name;
    std::optional<Failure> failure;
    if (action != "list") {
      failure = change_user(shard.session, *words, action != "set");
    } else if (auto redis = open_node_redis(shard.session)) {
      if (shards->size() > 1) {
        print_line(globals.json ? fmt::format(R"({{"shard":{}}})", json_bytes(name))
                                : escaped(name) + ":");
      }
      exit = std::max(exit, ask_redis(shard.session, *redis, *words).exit);
    } else {
      failure = redis.error();
    }
    if (failure) {
      failure->what += shards->size() > 1 ? fmt::format("; shard {} is left out", name) : "";
      exit = fail(globals, *failure);
    }
  }
  return exit;
}

}  // namespace starling::cli
