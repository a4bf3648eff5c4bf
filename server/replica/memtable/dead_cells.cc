#include "server/replica/memtable/dead_cells.h"

#include "crdt/mutants.h"

namespace starling::replica {

void DeadCells::note_passed(const ObjectKey& object, const CellName& name, const CellValue& value,
                            const TableCell* cell) {
  constexpr std::size_t most_in_a_tick = 16'384;
  if (cell != nullptr ? cell->mark != 0 : is_empty(value)) {
    ++passed_;
  } else if (cell != nullptr && tombstones_.size() < most_in_a_tick && is_stable_tombstone(*cell)) {
    tombstones_.push_back({object, name});
  }
}

bool DeadCells::is_stable_tombstone(const TableCell& cell) const {
  const auto* const totals = std::get_if<OriginTotals>(&cell.value());
  return totals != nullptr && cell.is_whole() && cell.mark == 0 && !totals->empty() &&
         (mutant("gc_in_memory_eager") ? !totals->exists() : totals->is_obsolete(stable_));
}

}  // namespace starling::replica
