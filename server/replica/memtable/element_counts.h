// The number of elements, fields and members of an object, without a walk (R4.1).
#pragma once

#include <cstdint>

#include "server/replica/memtable/indexes/backfills.h"
#include "server/replica/memtable/object_entry.h"
#include "server/replica/memtable/stored/row_lookups.h"
#include "storage/store.h"

namespace starling::replica {

class MemTable;

// Requires that the cells are complete.
[[nodiscard]] Counts count_cells(const Cells& cells);

// Keeps `Directory::counts`; an object without a directory has few slots to count.
// An entry of a peer may change cells that are not in memory. Only the disk knows whether they had
// a value, and the main thread does not wait for it (R4.2). The counts then become a `Recount`, and
// the next command that needs them reads the base of each such cell once.
// A part of the memtable. Runs on: main thread.
class ElementCounts {
 public:
  explicit ElementCounts(MemTable& table) : table_(table) {}

  // May evict the entry.
  [[nodiscard]] StoreResult<Counts> of(const ObjectEntry& entry) {
    const Cells& cells = entry.cells;
    if (cells.has_directory() ? cells.directory().counts.has_value() : cells.is_complete()) {
      return cells.has_directory() ? *cells.directory().counts : count_cells(cells);
    }
    return count_anew(entry.object());
  }
  // Ends a recount now. A long command calls this after each part. Otherwise it would read all
  // bases in its last turn.
  void catch_up(const ObjectKey& object);

  // These two require a directory, and an `Edit` of its entry.
  void note_change(const Cells& cells, const CellName& name, Presence before, Presence now);
  void set(Directory& directory, const std::optional<Counts>& counts);
  // The disk has all generations before `first_missing`.
  void drop_void_recount(const ObjectEntry& entry, std::uint32_t first_missing);

 private:
  [[nodiscard]] StoreResult<Counts> count_anew(const ObjectKey& object);
  [[nodiscard]] StoreResult<bool> count_some(BackfillStep& step);
  [[nodiscard]] StoreResult<void> begin_at_row(ObjectEntry& entry, const Snapshot& state);
  [[nodiscard]] StoreResult<void> count_next(ObjectEntry& entry, Recount& recount,
                                             RowLookups& rows);
  [[nodiscard]] StoreResult<void> count_cell(ObjectEntry& entry, const CellName& name,
                                             Presence counted, RowLookups& rows);
  [[nodiscard]] StoreResult<Counts> walk(const ObjectKey& object);
  void finish(const ObjectKey& object, const Counts& counts);
  void drop_recount(Directory& directory);

  MemTable& table_;
};

}  // namespace starling::replica
