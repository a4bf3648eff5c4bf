// The direction in which a mirror copies keys, and its writes.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "client/kvctl/feed/mirror/echoes.h"
#include "client/kvctl/feed/mirror/mirror_side.h"

namespace starling::cli {

enum class CopyMode : std::uint8_t {
  equalize,  // the target ends with the value of the source
  complete,  // the target gains the keys and elements that it lacks, and keeps all that it has
};

struct CopySides {
  MirrorSide& source;
  MirrorSide& target;
  MirrorLink& link;
  CopyMode mode = CopyMode::equalize;
  // Runs between a read of the source and the write that follows from it. An error stops that.
  std::function<Result<void>()> before_write = [] { return Result<void>(); };
  Echoes echoes{};
  std::set<std::string> written_keys{};  // until the caller takes them

  // Appends the commands that give the target the value of the change, and expects their echo. A
  // `del` fails unless the target has a string. The change must be no `read` of a whole key.
  void add_write(const KeyChange& change, std::vector<RedisCommand>& commands);
  [[nodiscard]] Result<RedisReplies> try_write(std::vector<RedisCommand> commands);
  // These fail if one of the commands does.
  [[nodiscard]] Result<void> write(const std::vector<RedisCommand>& commands);
  [[nodiscard]] Result<void> write_changes(std::span<const KeyChange> changes);
};

[[nodiscard]] inline bool is_whole_read(const KeyChange& change) {
  return change.kind == KeyChange::Kind::read && !change.is_ttl();
}
[[nodiscard]] inline bool is_stream_entry(const KeyChange& change) {
  return change.kind == KeyChange::Kind::put && change.type == "stream";
}
[[nodiscard]] KeyChange ttl_change(std::string key, std::optional<std::int64_t> expires_at_ms);

}  // namespace starling::cli
