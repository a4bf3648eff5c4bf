// The value of a Redis key, or a part of it. Dump files, payloads of DUMP and running servers all
// give this form.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace starling::rdb {

enum class Type : std::uint8_t { string, list, set, hash, sorted_set, stream, json };
// The name that RedisJSON and Valkey JSON give to their type.
inline constexpr std::string_view json_type_name = "ReJSON-RL";

// A large collection comes in several consecutive parts.
struct Part {
  std::uint32_t db = 0;
  std::string key{};
  Type type = Type::string;
  // The value or the text of a document; elements; field, value, …; member, score, …; or for each
  // entry of a stream its ID, the number of words that follow, and field, value, …
  std::vector<std::string> items{};
  bool first = true;  // the first part of the key, which replaces an older value
  std::optional<std::int64_t> expires_at_ms{};  // Unix time
  // For each field of a hash the Unix time in ms at which it expires, 0 for never. Empty if no
  // field of this part expires.
  std::vector<std::int64_t> field_deadlines{};
  // Commands of Redis that restore the rest of a stream: its last ID and its consumer groups.
  std::vector<std::vector<std::string>> commands{};
};

// The consumer that gets the pending entries which XNACK has released. XPENDING of Redis shows them
// under this name, too.
inline constexpr std::string_view no_consumer;
// The kind of data that is left out of a stream with XADD IDMP.
inline constexpr std::string_view memory_of_producers = "memory of the producers of a stream";

inline constexpr std::size_t part_bytes = 256u << 10;  // approximate; one item may be larger
inline constexpr std::size_t part_items = 10'000;

// Receives the next part. Return false to stop the reader without an error.
using TakePart = std::function<bool(Part part)>;

}  // namespace starling::rdb
