#include "client/kvctl/feed/mirror/copy_sides.h"

#include <utility>

#include "common/try.h"

namespace starling::cli {
namespace {

RedisCommand element_write(const KeyChange& change, bool only_adds) {
  const auto& [kind, key, type, element, value, fields, expires_at_ms] = change;
  if (kind == KeyChange::Kind::remove) {
    return {type == "hash"   ? "HDEL"
            : type == "set"  ? "SREM"
            : type == "zset" ? "ZREM"
                             : "XDEL",
            key, element};
  }
  if (type == "hash") {
    return {only_adds ? "HSETNX" : "HSET", key, element, value};
  }
  if (type == "set") {
    return {"SADD", key, element};
  }
  if (type == "zset") {
    return only_adds ? RedisCommand{"ZADD", key, "NX", value, element}
                     : RedisCommand{"ZADD", key, value, element};
  }
  RedisCommand add{"XADD", key, element};
  add.insert(add.end(), fields.begin(), fields.end());
  return add;
}

}  // namespace

void CopySides::add_write(const KeyChange& change, std::vector<RedisCommand>& commands) {
  const bool only_adds = mode == CopyMode::complete;
  const bool expires = change.expires_at_ms.has_value();
  const std::string expiry = target.expiry_text(change.expires_at_ms.value_or(0));
  const auto append_if = [&](bool condition, std::initializer_list<std::string> words) {
    commands.back().insert(commands.back().end(), words.begin(),
                           condition ? words.end() : words.begin());
  };
  echoes.expect(change);
  if (change.kind == KeyChange::Kind::set) {
    commands.push_back({"SET", change.key, change.value});
    append_if(expires, {"PXAT", expiry});
    append_if(only_adds, {"NX"});
  } else if (change.kind == KeyChange::Kind::del) {
    // Any condition spares a stream, whose consumer groups have to stay.
    commands.push_back({"DELEX", change.key, "IFDNE", "0000000000000000"});
  } else if (change.is_ttl()) {
    commands.push_back({expires ? "PEXPIREAT" : "PERSIST", change.key});
    append_if(expires, {expiry});
    append_if(expires && only_adds, {"NX"});
  } else {
    commands.push_back(element_write(change, only_adds));
    if (expires) {
      commands.push_back({"HPEXPIREAT", change.key, expiry, "FIELDS", "1", change.element});
    }
  }
}

Result<RedisReplies> CopySides::try_write(std::vector<RedisCommand> commands) {
  for (const RedisCommand& command : commands) {
    written_keys.insert(command[1]);
  }
  TRY(commands.empty() ? Result<void>() : before_write());
  return target.run(std::move(commands));
}

Result<void> CopySides::write(const std::vector<RedisCommand>& commands) {
  TRY(all_replies(try_write(commands), commands));
  return {};
}

Result<void> CopySides::write_changes(std::span<const KeyChange> changes) {
  std::vector<RedisCommand> commands;
  for (const KeyChange& change : changes) {
    add_write(change, commands);
  }
  return write(commands);
}

KeyChange ttl_change(std::string key, std::optional<std::int64_t> expires_at_ms) {
  return {.kind = KeyChange::Kind::read,
          .key = std::move(key),
          .value = "ttl",
          .expires_at_ms = expires_at_ms};
}

}  // namespace starling::cli
