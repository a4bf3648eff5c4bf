// Makes keys of one cluster equal to those of another. It never replays a command, so any step may
// be repeated.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <starling/client.h>

namespace starling::cli {

// Reads and writes through the watches of both sides, so their cursors cover all of it.
class KeyCopier {
 public:
  struct Sides {
    Watch& source;
    Watch& target;
    Client& target_client;
    std::uint8_t db;
    // Runs between a read of the source and the write that follows from it. An error stops that.
    std::function<Result<void>()> before_write;
  };
  explicit KeyCopier(Sides sides) : sides_(std::move(sides)) {}

  // Writes the values that the changes have, without reading. Adds the keys to `unsettled` for
  // which that is not enough.
  [[nodiscard]] Result<void> apply(std::span<const KeyChange> changes,
                                   std::set<std::string>& unsettled);
  // Compares whole keys, and writes those that differ.
  [[nodiscard]] Result<void> equalize(const std::set<std::string>& keys);
  // Adds the keys and elements that the target lacks, and changes none that it has.
  [[nodiscard]] Result<void> complete(const std::set<std::string>& keys);

 private:
  enum class Mode : std::uint8_t { equalize, complete };
  struct KeyState {
    std::string type;
    std::optional<std::int64_t> expires_at_ms;
    std::optional<std::string> dump{};  // or the text of a string; nothing for a stream
  };

  [[nodiscard]] Result<void> copy(const std::set<std::string>& keys, Mode mode);
  [[nodiscard]] Result<void> copy_some(std::span<const std::string> keys, Mode mode);
  [[nodiscard]] static Result<std::vector<KeyState>> read_states(Watch& side,
                                                                 std::span<const std::string> keys);
  [[nodiscard]] static std::optional<RedisCommand> write_for(const std::string& key,
                                                             KeyState source,
                                                             const KeyState& target, Mode mode);
  [[nodiscard]] Result<void> copy_stream(const std::string& key, bool is_new, Mode mode);
  [[nodiscard]] Result<void> copy_entries(const std::string& key, Mode mode);
  [[nodiscard]] Result<void> add_entries(std::vector<RedisCommand> adds);
  [[nodiscard]] Result<void> add_elements(const std::string& key, const std::string& type);
  [[nodiscard]] Result<RedisReplies> try_write(std::vector<RedisCommand> commands);
  [[nodiscard]] Result<void> write(const std::vector<RedisCommand>& commands);

  Sides sides_;
};

}  // namespace starling::cli
