// The changes between two checkpoints (R5.2).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "server/replica/memtable/object_entry.h"
#include "server/replica/memtable/range_tombstones.h"

namespace starling::replica {

// One changed object of a generation. There may be millions of them, so each byte counts.
struct ObjectChanges {
  PackedPointer<ObjectEntry> entry;    // null if the object has come and gone
  PackedPointer<ObjectChanges> older;  // the same object in the generation before
  // Its rows before these changes. The checkpoint replaces this by the rows that it leaves.
  mutable PackedShape shape{};
  UInt48 key_hash{};
  Cells cells{};  // those of the entry, until the freeze
  // Whether the object existed before these changes, and whether it exists with them. `existed`
  // only changes with a kill of a whole database.
  Presence existed : 2 = Presence::absent;
  Presence exists : 2 = Presence::absent;
  bool is_undecided : 1 = false;  // see Generations::leave_undecided
  bool is_blind : 1 = false;      // the disk has at most a text, and nobody has read it
  bool is_listed : 1 = false;     // in KeyChange::open

  [[nodiscard]] bool existence_is_open() const {
    return existed == Presence::unknown || exists == Presence::unknown;
  }
};
static_assert(sizeof(ObjectChanges) == 32);

// Lists the objects that have changed between two freezes. Their changed cells bear its mark.
class Generation {
 public:
  // The change of the number of keys in one database.
  struct KeyChange {
    std::int64_t sum = 0;  // over the objects whose existence before and after is known
    // All other objects, and perhaps some that were decided since.
    std::vector<ObjectChanges*> open;
    // A kill of the whole database belongs to this generation. So no key existed before it.
    bool emptied = false;
  };

  explicit Generation(std::uint32_t number) : number_(number) {}
  Generation(Generation&&) = default;  // a copy would point into the original
  Generation& operator=(Generation&&) = default;

  [[nodiscard]] std::uint32_t number() const { return number_; }
  [[nodiscard]] Marks mark() const { return static_cast<Marks>(1 + number_ % 2); }
  void note_existence(ObjectChanges& object, Presence existed, Presence exists);

  // About the memory that eviction cannot free before the checkpoint of this generation.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  void add_bytes(std::size_t bytes) { bytes_ += bytes; }
  void remove_bytes(std::size_t bytes) { bytes_ -= std::min(bytes, bytes_); }
  [[nodiscard]] static std::size_t bytes_of(const CellView& cell) {
    constexpr std::size_t slot = 16;  // with the lengths, and its share of free room
    return slot + cell.subkey.size() + cell.bytes.size();
  }
  // The part of `bytes` that is neither an entry nor a page.
  [[nodiscard]] std::size_t own_bytes() const {
    return objects.size() * sizeof(ObjectChanges) + uncounted_bytes;
  }

  std::deque<ObjectChanges> objects;
  std::map<std::uint8_t, KeyChange> keys;
  std::size_t uncounted_bytes = 0;  // of its names in `Recount::uncounted`
  bool has_undecided = false;
  bool has_blind_writes = false;

 private:
  std::uint32_t number_;
  std::size_t bytes_ = 0;
};

// The changes that a checkpoint writes. The main thread and the job both read them until the job
// ends.
class FrozenMemTable {
 public:
  FrozenMemTable(std::uint64_t log_position, Generation dirty, RangeTombstones active)
      : position(log_position), changes(std::move(dirty)), tombstones(std::move(active)) {}

  std::uint64_t position = 0;  // of the log
  Generation changes;
  // Active at the freeze; this checkpoint deletes their rows and the tombstones.
  RangeTombstones tombstones;
};

}  // namespace starling::replica
