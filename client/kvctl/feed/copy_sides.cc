#include "client/kvctl/feed/copy_sides.h"

#include <string>
#include <utility>

#include "client/kvctl/base/terminal.h"

namespace starling::cli {
namespace {

Result<std::vector<starling::RedisReply>> all_replies(Result<RedisReplies> replies,
                                                      const std::vector<RedisCommand>& commands) {
  if (!replies) {
    return std::unexpected(std::move(replies.error()));
  }
  std::vector<starling::RedisReply> values;
  for (auto& reply : *replies) {
    if (!reply) {
      return std::unexpected(error_of_command(commands[values.size()], std::move(reply.error())));
    }
    values.push_back(std::move(*reply));
  }
  return values;
}

}  // namespace

Result<RedisReplies> CopySides::try_write(std::vector<RedisCommand> commands) const {
  const auto allowed = commands.empty() ? Result<void>() : before_write();
  return allowed ? target.run(std::move(commands)) : std::unexpected(allowed.error());
}

Result<void> CopySides::write(const std::vector<RedisCommand>& commands) const {
  const auto replies = all_replies(try_write(commands), commands);
  return replies ? Result<void>() : std::unexpected(replies.error());
}

bool is_about_key(const Error& error) {
  return error.code == ErrorCode::too_large ||
         (error.code == ErrorCode::bad_request && error.reason == ErrorReason::none);
}

Result<std::vector<starling::RedisReply>> read_replies(Watch& side,
                                                       const std::vector<RedisCommand>& commands) {
  return all_replies(side.run(commands), commands);
}

Error error_of_command(const RedisCommand& command, Error error) {
  error.message.insert(0, command[0] + " " + escaped_key(command[1]) + ": ");
  return error;
}

std::vector<RedisCommand> writes_for(const KeyChange& change, CopyMode mode) {
  using enum KeyChange::Kind;
  const auto& [kind, key, type, element, value, fields, expires_at_ms] = change;
  const std::string expiry = std::to_string(expires_at_ms.value_or(0));
  if (kind == set) {
    return {expires_at_ms ? RedisCommand{"SET", key, value, "PXAT", expiry}
                          : RedisCommand{"SET", key, value}};
  }
  if (kind == del) {
    return {{"DEL", key}};
  }
  const bool adds = kind == put;
  if (kind == read) {
    return {};
  }
  const bool only_adds = adds && mode == CopyMode::complete;
  const std::string hset = only_adds ? "HSETNX" : "HSET";
  if (type == "hash" && expires_at_ms) {
    return {{hset, key, element, value}, {"HPEXPIREAT", key, expiry, "FIELDS", "1", element}};
  }
  if (type == "hash") {
    return {adds ? RedisCommand{hset, key, element, value} : RedisCommand{"HDEL", key, element}};
  }
  if (type == "zset" && only_adds) {
    return {{"ZADD", key, "NX", value, element}};
  }
  if (type == "set") {
    return {{adds ? "SADD" : "SREM", key, element}};
  }
  if (type == "zset") {
    return {adds ? RedisCommand{"ZADD", key, value, element} : RedisCommand{"ZREM", key, element}};
  }
  RedisCommand command{adds ? "XADD" : "XDEL", key, element};
  command.insert(command.end(), fields.begin(), fields.end());
  return type == "stream" ? std::vector<RedisCommand>(1, command) : std::vector<RedisCommand>();
}

}  // namespace starling::cli
