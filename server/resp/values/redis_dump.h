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

struct DumpedGroup {
  std::string name;
  StreamId last;
  std::int64_t entries_read = StreamGroup::unknown;
  std::vector<std::string> consumers{};
  std::vector<std::pair<StreamId, PendingEntry>> pending{};
};

struct TranslatedDump {
  std::string bytes;  // in the form of our own DUMP, which has no place for consumer groups
  std::vector<DumpedGroup> groups;
};
// nullopt if the bytes are corrupt, or if their type has no counterpart here.
[[nodiscard]] std::optional<TranslatedDump> translate_redis_dump(std::string_view bytes);

// Names a value that has no counterpart here, such as "value of the type array". Empty for all
// other bytes.
[[nodiscard]] std::string foreign_kind_of_redis_dump(std::string_view bytes);

}  // namespace starling::resp
