// Finds the visible type and the deadline of a key from its cells (R4.5).
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/hybrid_clock.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// The write that created an object: the write of its header or, without a header, the oldest write
// in its first visible cell.
struct Creation {
  ObjectType type = ObjectType::none;
  Hlc hlc = 0;  // 0 if the cell stores no time
  Dot dot;
};

// Finds the types of one key. `see` gets the cells in the order of names, and skips the rest of a
// kind once it has seen one visible cell.
class VisibleType {
 public:
  // Without a time no key has expired.
  VisibleType() = default;
  // `now_ms` is on the clock for deadlines. `offsets`: how far the clocks of other processes are
  // ahead; it must outlive this object.
  VisibleType(std::int64_t now_ms, const DeadlineOffsets* offsets)
      : now_ms_(now_ms), offsets_(offsets) {}
  [[nodiscard]] MemTable::Walk see(const CellName& name, const CellValue& value);

  // The visible type; `none` if the key does not exist or has expired.
  [[nodiscard]] ObjectType type() const;
  // The same, even if the key has expired.
  [[nodiscard]] ObjectType stored_type() const;
  // All types under the key, the visible one first, even if the key has expired.
  [[nodiscard]] std::vector<Creation> types() const;
  // The deadline on the clock of this process; nullopt if the key does not expire.
  [[nodiscard]] std::optional<std::int64_t> deadline() const;
  [[nodiscard]] const DeadlineOffsets* offsets() const { return offsets_; }

 private:
  static constexpr std::size_t type_count = object_type_limit;
  std::array<std::optional<Creation>, type_count> noted_;   // from the headers
  std::array<std::optional<Creation>, type_count> oldest_;  // from the first visible cell
  std::optional<Creation> string_written_;                  // the latest write of the string
  DottedCell deadline_;
  std::int64_t now_ms_ = std::numeric_limits<std::int64_t>::min();
  const DeadlineOffsets* offsets_ = nullptr;
};

// Finds out whether a key exists: whether it has a visible cell besides headers and the deadline.
// An expired key exists until it is deleted.
class ExistsFinder {
 public:
  [[nodiscard]] MemTable::Walk see(const CellName& name, const CellValue& value) {
    exists_ = exists_ || (is_value(name.kind()) && is_present(value));
    return exists_ ? MemTable::Walk::stop : MemTable::Walk::on;
  }
  [[nodiscard]] bool exists() const { return exists_; }

 private:
  bool exists_ = false;
};

}  // namespace starling::replica
