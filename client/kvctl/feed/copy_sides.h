// The two clusters between which a mirror copies keys.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include <starling/client.h>

namespace starling::cli {

enum class CopyMode : std::uint8_t {
  equalize,  // the target ends with the value of the source
  complete,  // the target gains the keys and elements that it lacks, and keeps all that it has
};

// Reads and writes go through the watches of both sides, so their cursors cover all of them.
struct CopySides {
  Watch& source;
  Watch& target;
  Client& target_client;
  std::uint8_t db;
  // Runs between a read of the source and the write that follows from it. An error stops that.
  std::function<Result<void>()> before_write;

  [[nodiscard]] Result<RedisReplies> try_write(std::vector<RedisCommand> commands) const;
  [[nodiscard]] Result<void> write(const std::vector<RedisCommand>& commands) const;
};

// True for a limit or a refusal that concerns one key, so that other keys can still be copied.
[[nodiscard]] bool is_about_key(const Error& error);
// Fails if one of the commands does.
[[nodiscard]] Result<std::vector<starling::RedisReply>> read_replies(
    Watch& side, const std::vector<RedisCommand>& commands);
// The error of a reply, with the name and the key of its command.
[[nodiscard]] Error error_of_command(const RedisCommand& command, Error error);
// The commands that give a copy the value of the change. None for `read`.
[[nodiscard]] std::vector<RedisCommand> writes_for(const KeyChange& change,
                                                   CopyMode mode = CopyMode::equalize);

}  // namespace starling::cli
