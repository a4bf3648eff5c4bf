// The number of elements, fields and members of an object, without a walk (R4.1).
#pragma once

#include <optional>

#include "server/replica/memtable/backfills.h"
#include "server/replica/memtable/generation.h"
#include "server/replica/memtable/row_lookups.h"
#include "storage/store.h"

namespace starling::replica {

class MemTable;

// Whether a cell has a value; `unknown` if only the disk can tell.
[[nodiscard]] Presence presence_in(ObjectEntry& entry, const CellName& name);
// The same for the other half of a hash field or member.
[[nodiscard]] Presence presence_of_twin(ObjectEntry& entry, const CellName& name);
// Notes that `entry.counts` includes all changes.
void mark_all_counted(ObjectEntry& entry);

// A part of the memtable. It keeps `ObjectEntry::counts`. They are known of every object that was
// loaded or counted once, and follow all changes. Runs on: main thread.
class ElementCounts {
 public:
  explicit ElementCounts(MemTable& table) : table_(table) {}

  // Makes `entry.counts` known and up to date.
  [[nodiscard]] StoreResult<void> update(ObjectEntry& entry) {
    return entry.counts && !has_uncounted(entry) ? StoreResult<void>() : count_anew(entry);
  }
  // Follows the change of a dirty cell, which had a value `before` or had none.
  void note_change(ObjectEntry& entry, const Cells::value_type& cell, Presence before);
  // Follows the removal of a new element, whose cell leaves the live generation.
  void note_removal(ObjectEntry& entry, const Cells::value_type& cell) const;

 private:
  // Like `presence_of_twin`, but as `entry.counts` has it, which may lack the latest change.
  // Requires `entry.counts`.
  [[nodiscard]] Presence counted_twin(ObjectEntry& entry, const Cells::value_type& cell) const;
  static void count_known_change(ObjectEntry& entry, CellKind kind, Presence before, Presence now,
                                 Presence twin);
  [[nodiscard]] StoreResult<CellValue> stored_cell(RowLookups& rows, const ObjectKey& object,
                                                   const CellName& name) const;
  StoreResult<void> count_rest(ObjectEntry& entry, BackfillStep& step);
  StoreResult<void> count_next(ObjectEntry& entry, ObjectChanges& changes, RowLookups& rows,
                               bool disk_lacks_frozen);
  StoreResult<Presence> read_twin(ObjectEntry& entry, Cells::value_type& cell, RowLookups& rows);
  [[nodiscard]] StoreResult<void> count_anew(ObjectEntry& entry);
  [[nodiscard]] StoreResult<bool> count_some(ObjectEntry& entry, BackfillStep& step);
  [[nodiscard]] bool has_stored_counts(const ObjectEntry& entry) const;
  [[nodiscard]] StoreResult<void> count_from_row(ObjectEntry& entry);
  StoreResult<std::optional<Counts>> stored_counts(ObjectEntry& entry, bool in_steps);
  StoreResult<Counts> walk_counts(ObjectEntry& entry);

  MemTable& table_;
};

}  // namespace starling::replica
