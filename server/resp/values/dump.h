// DUMP and RESTORE: a value as bytes from which any node can create it again.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/cell_key.h"
#include "server/replica/objects/object.h"
#include "server/resp/values/redis_dump.h"

namespace starling::resp {

// The visible value without its causal history, so the same value gives the same bytes on every
// node. docs/internals/backup-format.md has the format. A string has one part, and a list has its
// elements. A stream has an empty part and its state, then the ID and the payload of each entry.
// Sets, hashes and sorted sets have their elements in the order of their hashes, each followed
// by its value or score. If fields of a hash have deadlines, each value is followed by one.
// A remove-wins set has its sorted elements, and a disable-wins flag one empty part if it is on.
struct Dumped {
  ObjectType type = ObjectType::none;
  bool has_deadlines = false;           // of the fields of a hash
  std::vector<std::string_view> parts;  // views into the bytes that were read, or into `bytes`
  std::unique_ptr<const std::string> bytes{};  // of a value that another server has dumped
  std::vector<DumpedGroup> groups{};           // of a stream that another server has dumped
};
inline constexpr std::uint8_t dump_version = 1;

class DumpWriter {
 public:
  explicit DumpWriter(ObjectType type, bool has_deadlines = false);
  void add(std::string_view part);
  [[nodiscard]] std::string finish();

 private:
  std::string bytes_;
};

// Also reads what Redis, Valkey and KeyDB dump. nullopt if the bytes are corrupt. The returned
// value can be stored: no element comes twice, no score is NaN, nothing is missing.
[[nodiscard]] std::optional<Dumped> read_dump(std::string_view bytes);

// Dumps the visible value of a key. The key must exist.
[[nodiscard]] std::string dump_of(replica::Object object);

// Unix ms by the wall clock; 0: the field does not expire.
[[nodiscard]] std::string dumped_deadline(std::int64_t unix_ms);
[[nodiscard]] std::int64_t deadline_of_dump(std::string_view part);

[[nodiscard]] std::string dumped_score(double score);
[[nodiscard]] double score_of_dump(std::string_view part);

}  // namespace starling::resp
