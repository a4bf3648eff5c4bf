#include "server/replica/memtable/dead_cells.h"

#include "crdt/mutants.h"

namespace starling::replica {

void DeadCells::note_passed(const ObjectKey& object, const CellName& name, const CellValue& value,
                            const TableCell* cell) {
  constexpr std::size_t most_in_a_tick = 16'384;
  if (cell != nullptr ? cell->mark != 0 : is_empty(value)) {
    ++passed_;
  } else if (cell != nullptr && useless_.size() < most_in_a_tick && is_useless(name, *cell)) {
    useless_.push_back({object, name});
  }
}

bool DeadCells::is_useless(const CellName& name, const TableCell& cell) const {
  if (!cell.is_whole() || cell.mark != 0) {
    return false;
  }
  if (is_empty(cell.value())) {
    return is_element(name.kind());
  }
  const auto* const totals = std::get_if<OriginTotals>(&cell.value());
  return totals != nullptr &&
         (mutant("gc_in_memory_eager") ? !totals->exists() : totals->is_obsolete(stable_));
}

}  // namespace starling::replica
