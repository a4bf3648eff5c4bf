// A command as a server passes it on to its replicas.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

namespace starling::migration {

enum class ChangeKind : std::uint8_t {
  data,         // changes keys that it names
  select,       // SELECT: the database of the following commands
  begin,        // MULTI
  end,          // EXEC
  flush,        // FLUSHDB
  flush_all,    // FLUSHALL
  flush_slots,  // CLUSTER FLUSHSLOT
  trim_slots,   // TRIMSLOTS: the keys have moved to another master
  swap,         // SWAPDB
  script,       // EVAL or FCALL, from servers before Redis 5
  definition,   // of a function library
  envelope,     // RREPLAY of KeyDB, if it could not be unwrapped
  nothing,      // PING, PUBLISH and others that change no data
};
[[nodiscard]] ChangeKind kind_of_change(const std::vector<std::string>& words);

struct KeyName {
  std::uint32_t db = 0;
  std::string key;
  friend auto operator<=>(const KeyName&, const KeyName&) = default;
};
// Resume points of `import --follow` store these values.
[[nodiscard]] inline std::uint64_t hash_of(std::uint32_t db, const std::string& key) {
  return std::hash<std::string>()(key) + db * 0x9E3779B97F4A7C15u;
}

// False for a command whose keys the functions below can only guess. `command` is in upper case.
[[nodiscard]] bool has_known_keys(const std::string& command);
// The places of the keys among the words of a command of the kind `data`.
[[nodiscard]] std::vector<std::size_t> keys_of_change(const std::vector<std::string>& words);

// A key that a command names, and the part that its value has in the command.
struct KeyUse {
  enum class Kind : std::uint8_t {
    reads,     // other keys depend on the value
    changes,   // the new value depends on the old one
    replaces,  // the new value does not
    removes,   // the key is gone afterwards
    moves,     // and another key has the value
  };
  std::uint32_t db = 0;
  std::size_t word = 0;
  Kind kind = Kind::changes;
  bool is_pattern = false;  // the word stands for all keys that match
  // True if the result of the command depends on the old value of the key.
  [[nodiscard]] bool needs_value() const { return kind != Kind::replaces && kind != Kind::removes; }
  friend bool operator==(const KeyUse&, const KeyUse&) = default;
};
// `db`: the selected database. MOVE and COPY may name another one.
[[nodiscard]] std::vector<KeyUse> uses_of_change(const std::vector<std::string>& words,
                                                 std::uint32_t db);
// The keys whose old values these commands need, each once. `db`: selected before the first one.
[[nodiscard]] std::vector<KeyName> keys_with_needed_values(
    std::span<const std::vector<std::string>> commands, std::uint32_t db);

}  // namespace starling::migration
