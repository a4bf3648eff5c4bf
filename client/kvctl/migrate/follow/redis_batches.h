// Runs many Redis commands at a node.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <starling/client.h>
#include <starling/redis_reply.h>

#include "client/kvctl/redis/replication/change.h"
#include "client/kvctl/redis/words.h"

namespace starling::cli {

// `code`: `redis` or `redis_read`.
[[nodiscard]] inline Command redis_args(CommandCode code, std::uint8_t db, migration::Args args) {
  return {.code = code, .db = db, .key = {}, .args = std::move(args)};
}

[[nodiscard]] inline const std::string& first_key_of(const Command& command) {
  const auto keys = command.code == CommandCode::redis ? migration::keys_of_change(command.args)
                                                       : std::vector<std::size_t>();
  return keys.empty() ? command.key : command.args[keys.front()];
}

// Runs the commands in batches of a size that every node takes.
[[nodiscard]] inline Result<std::vector<starling::RedisReply>> run_in_batches(
    Client& client, const std::vector<Command>& all) {
  constexpr std::size_t max_commands = 500;
  std::vector<starling::RedisReply> replies;
  for (std::size_t i = 0; i < all.size(); i += max_commands) {
    const auto batch = std::span(all).subspan(i, std::min(max_commands, all.size() - i));
    const auto reply = client.execute({batch.begin(), batch.end()});
    if (!reply) {
      return std::unexpected(reply.error());
    }
    for (const Value& value : reply->values) {
      replies.push_back(parse_redis_reply(value).value_or(starling::RedisReply()));
    }
  }
  return replies;
}

}  // namespace starling::cli
