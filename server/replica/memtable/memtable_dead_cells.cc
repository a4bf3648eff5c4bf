// Cells without a value that walks pass over, and how they leave.
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// `cell` is null for a row of the disk. A checkpoint removes dirty cells without a value and killed
// rows. It does not visit clean counter tombstones, so those are noted.
void MemTable::pass_dead_cell(const ObjectKey& object, const CellName& name, const CellValue& value,
                              const TableCell* cell) {
  constexpr std::size_t most_in_a_tick = 16'384;
  if (cell != nullptr ? cell->mark != 0 : is_empty(value)) {
    ++dead_cells_passed_;
  } else if (cell != nullptr && stable_tombstones_.size() < most_in_a_tick &&
             is_stable_tombstone(*cell)) {
    stable_tombstones_.push_back({object, name});
  }
}

bool MemTable::is_stable_tombstone(const TableCell& cell) const {
  const auto* const totals = std::get_if<OriginTotals>(&cell.value());
  return totals != nullptr && cell.is_whole() && cell.mark == 0 && !(cell.is_copy && freezing()) &&
         !totals->empty() &&
         (mutant("gc_in_memory_eager") ? !totals->exists() : totals->is_obsolete(stable_));
}

// The disk may still have such a tombstone. No result depends on it (R9.2).
void MemTable::drop_stable_tombstones() {
  for (const CellKey& key : std::exchange(stable_tombstones_, {})) {
    ObjectEntry* const entry = find(key.object).entry;
    if (entry == nullptr) {
      continue;
    }
    if (auto cell = entry->cells.find(key.cell);
        cell != entry->cells.end() && is_stable_tombstone(cell->second)) {
      (void)extract(*entry, cell);
    }
  }
}

}  // namespace starling::replica
