// The command user: ACL commands for all shards, without a password on the command line.
#include <iostream>
#include <string>
#include <unistd.h>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/node_redis.h"
#include "client/kvctl/base/password.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/commands/command_table.h"
#include "wire/text/editor_text.h"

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
std::expected<std::vector<std::string>, std::string> acl_words(
    const std::vector<std::string>& args) {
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
    return std::unexpected("requires list, set NAME RULE..., password NAME or remove NAME");
  }
  const std::string password = new_password(args[1]);
  if (password.empty()) {
    return std::unexpected("the password is empty, or the two differ; nothing was changed");
  }
  return std::vector<std::string>{"ACL", "SETUSER", args[1], "resetpass", ">" + password};
}

}  // namespace

int run_user(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto words = acl_words(call.args);
  if (!words) {
    return fail(globals, usage_failure("user: " + words.error(), "kvctl help user"));
  }
  auto shards = call.args.front() == "list" ? single_shard(session) : all_shards(session);
  if (!shards) {
    return fail(globals, session, "user", shards.error());
  }
  // First all connections, so that a shard that is down changes none.
  std::vector<migration::RedisConnection> nodes;
  for (Shard& shard : *shards) {
    auto redis = open_node_redis(shard.session);
    if (!redis) {
      return fail(globals, redis.error());
    }
    nodes.push_back(std::move(*redis));
  }
  int exit = exit_ok;
  for (std::size_t i = 0; i < nodes.size() && exit == exit_ok; ++i) {
    exit = ask_redis((*shards)[i].session, nodes[i], *words).exit;
  }
  return exit;
}

}  // namespace starling::cli
