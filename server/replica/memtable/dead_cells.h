// Cells without a value that walks pass over, and how they leave.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/version_vector.h"
#include "server/replica/memtable/cells.h"

namespace starling::replica {

// A checkpoint removes dirty cells without a value and killed rows, so these are only counted. It
// does not visit clean cells: counter tombstones, and the empty cells that reads of missing
// elements leave. Their keys are collected, and the memtable drops them.
// Runs on: main thread.
class DeadCells {
 public:
  // A walk has passed a cell without a value. `cell` is null for a row of the disk.
  void note_passed(const ObjectKey& object, const CellName& name, const CellValue& value,
                   const TableCell* cell);
  // True if walks have lost so much time with removed cells that a checkpoint costs less.
  [[nodiscard]] bool has_slow_walks() const { return passed_ > 2'000'000; }
  void checkpoint_begins() { passed_ = 0; }

  // Every member has these ops on its disk (R9.2).
  void note_stable(const VersionVector& stable) { stable_.join(stable); }
  // True for a clean cell that is an empty element, or a counter tombstone that no member needs.
  [[nodiscard]] bool is_useless(const CellName& name, const TableCell& cell) const;
  // The useless cells that walks have met. A write may have changed them since.
  [[nodiscard]] std::vector<CellKey> take_useless() { return std::exchange(useless_, {}); }

 private:
  std::uint64_t passed_ = 0;  // since the last checkpoint began
  VersionVector stable_;
  std::vector<CellKey> useless_;
};

}  // namespace starling::replica
