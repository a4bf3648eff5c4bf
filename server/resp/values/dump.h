// DUMP and RESTORE: a value as bytes from which any node can create it again.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/types/stream_group.h"
#include "server/replica/objects/object.h"

namespace starling::resp {

// The visible value without its causal history, so the same value gives the same bytes on every
// node. docs/internals/backup-format.md has the format. A string has one part, and a list has its
// elements. A stream has an empty part and its state, then the ID and the payload of each entry.
// Its consumer groups follow as pairs of parts, too.
// Sets, hashes and sorted sets have their elements in the order of their hashes, each followed
// by its value or score. If fields of a hash have deadlines, each value is followed by one.
// A remove-wins set has its sorted elements, and a disable-wins flag one empty part if it is on.
struct Dumped {
  ObjectType type = ObjectType::none;
  bool has_deadlines = false;           // of the fields of a hash
  std::vector<std::string_view> parts;  // views into the bytes that were read, or into `bytes`
  std::unique_ptr<const std::string> bytes{};  // of a value that another server has dumped
  std::size_t groups_begin = 0;                // of a stream: the part behind its entries
};
inline constexpr std::uint8_t dump_version = 1;

// The first byte of each pair of parts behind the entries of a stream. Consumers and pending
// entries belong to the group before them.
inline constexpr char dumped_group = 'g';     // name; last delivered ID, signed entries read
inline constexpr char dumped_consumer = 'c';  // name; as in a cell, or empty for "seen now"
inline constexpr char dumped_pending = 'p';   // ID; as in a cell

class DumpWriter {
 public:
  explicit DumpWriter(ObjectType type, bool has_deadlines = false);
  void add(std::string_view part);
  // Behind the entries of a stream.
  void add_group(std::string_view name, const StreamId& last, std::int64_t entries_read);
  void add_consumer(std::string_view name, const std::optional<ConsumerTimes>& times);
  void add_pending(const StreamId& id, const PendingEntry& entry);
  [[nodiscard]] std::string finish();

 private:
  std::string bytes_;
  bool has_groups_ = false;
};

// Also reads what Redis, Valkey and KeyDB dump. nullopt if the bytes are corrupt. The returned
// value can be stored: no element comes twice, no score is NaN, nothing is missing.
[[nodiscard]] std::optional<Dumped> read_dump(std::string_view bytes);

// Dumps the visible value of a key. The key must exist.
[[nodiscard]] std::string dump_of(replica::Object object);

struct DumpedGroup {
  StreamId last;
  std::int64_t entries_read = StreamGroup::unknown;
};
// nullopt if the part is corrupt.
[[nodiscard]] std::optional<DumpedGroup> group_of_dump(std::string_view part);

// Unix ms by the wall clock; 0: the field does not expire.
[[nodiscard]] std::string dumped_deadline(std::int64_t unix_ms);
[[nodiscard]] std::int64_t deadline_of_dump(std::string_view part);

[[nodiscard]] std::string dumped_score(double score);
[[nodiscard]] double score_of_dump(std::string_view part);

}  // namespace starling::resp
