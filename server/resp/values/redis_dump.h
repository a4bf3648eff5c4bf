// Payloads that DUMP of a Redis, Valkey or KeyDB gives, for RESTORE here.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/stream.h"
#include "crdt/stream_group.h"

namespace starling::resp {

// The same value in the form of our own DUMP. nullopt if the bytes are damaged, or if their type
// has no counterpart here. That form has no place for the consumer groups of a stream.
[[nodiscard]] std::optional<std::string> translate_redis_dump(std::string_view bytes);

struct DumpedGroup {
  std::string name;
  StreamId last;
  std::int64_t entries_read = StreamGroup::unknown;
  std::vector<std::string> consumers{};
  std::vector<std::pair<StreamId, PendingEntry>> pending{};
};
// The consumer groups of a stream. Empty for all other bytes.
[[nodiscard]] std::vector<DumpedGroup> groups_of_redis_dump(std::string_view bytes);

// Names a value that has no counterpart here, such as "value of the type array". Empty for all
// other bytes.
[[nodiscard]] std::string foreign_kind_of_redis_dump(std::string_view bytes);

}  // namespace starling::resp
