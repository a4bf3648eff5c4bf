// The number of keys of each database, without a walk (R4.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "crdt/cell.h"
#include "server/replica/memtable/generations.h"
#include "server/replica/memtable/range_tombstones.h"
#include "storage/store.h"

namespace starling::replica {

class MemTable;
struct Existence;  // merged_cells.h

// A count is the stored one at W, plus the change by each generation of dirty objects. Two facts
// are known of every dirty object: whether it existed before its generation, and whether it exists
// with it. Most writes learn both at no cost. The rest is looked up when a command needs the
// number, and only once.
// A flush changes older generations without a visit to each object. If it covers everything that
// was ever applied here, no key is left below (its entry resets all totals by name, R3.6).
// Otherwise a walk counts all keys, if a command needs the number before the next checkpoint has
// swept them.
// A part of the memtable, which tells it of each change. Runs on: main thread.
class KeyCounts {
 public:
  KeyCounts(MemTable& table, Generations& generations)
      : table_(table),
        generations_(generations),
        live_(generations.live()),
        tombstones_(generations.tombstones()) {}

  // Includes expired keys that are not deleted yet.
  [[nodiscard]] StoreResult<std::int64_t> exact(std::uint8_t db);
  // Reads at most a few hundred objects. Assumes that a dirty object whose existence is unknown has
  // not changed the number. That is nearly always true: a write has replaced a key that is on disk.
  // If the stored count is out of date, the estimate comes from a sample.
  struct Estimate {
    std::int64_t keys = 0;
    std::size_t reads = 0;  // about so many objects would `exact` read
  };
  [[nodiscard]] StoreResult<Estimate> estimate(std::uint8_t db);
  // The number of keys at W. Requires that the derived rows are up to date.
  [[nodiscard]] StoreResult<std::int64_t> stored(std::uint8_t db) const;

  // -- for the memtable --
  // Whether the object existed before its first change in the live generation; `unknown` if only
  // the disk can tell.
  [[nodiscard]] Presence existed(const ObjectEntry& entry) const;
  void note_flush(const RangeTombstone& tombstone);
  // Call this before the live generation is frozen.
  void freeze();
  void unfreeze(const Generation& frozen);

 private:
  [[nodiscard]] bool needs_released_cells(std::uint8_t db) const;
  void forget_existence(ObjectChanges& dirty);
  StoreResult<void> know_keys_below(std::uint8_t db);
  StoreResult<std::optional<std::int64_t>> count_keys_below(std::uint8_t db, bool looks);
  StoreResult<Estimate> walk_keys(std::uint8_t db, std::size_t max_count);
  StoreResult<void> settle_existence(std::uint8_t db);
  [[nodiscard]] StoreResult<Existence> existence_below(const ObjectChanges& dirty,
                                                       const Snapshot& snapshot,
                                                       RowIterator& rows) const;

  MemTable& table_;
  const Generations& generations_;
  Generation& live_;
  const RangeTombstones& tombstones_;
  std::map<std::uint8_t, std::int64_t> keys_below_;  // before the live generation, if known
};

}  // namespace starling::replica
