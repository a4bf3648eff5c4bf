// The rows that say which cells have tombstones (R9).
#pragma once

#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "server/replica/base/row_keys.h"

namespace starling::replica {

// A counter that was reset completely leaves a tombstone. Its origin may still increment it before
// it sees the reset, and then only the difference counts. Once the reset is on the disks of all
// members, a checkpoint deletes the tombstone.
// Example: origin a has added 5, and a reset that saw the 5 leaves {total 5, base 5}. Before a sees
// the reset, it adds 2. Its part becomes {total 7, base 5}, and the counter shows 2.
// One row for each cell with a tombstone tells the checkpoint where to look. The row is written
// with the cell and is never sent to peers. The tombstones of remove-wins sets have such rows, too.
[[nodiscard]] inline std::string tombstone_rows_begin() { return meta_key('g'); }
[[nodiscard]] inline std::string tombstone_rows_end() { return meta_key('g' + 1); }
[[nodiscard]] inline std::string tombstone_row(std::string_view cell_key) {
  return meta_key('g').append(cell_key);
}
[[nodiscard]] inline std::string_view cell_of_tombstone_row(std::string_view row) {
  return row.substr(meta_key('g').size());
}
[[nodiscard]] inline bool needs_tombstone_row(CellKind kind, const CellValue& value) {
  const auto* const totals = std::get_if<OriginTotals>(&value);
  return totals != nullptr ? totals->has_tombstones() : is_removal(kind) && !is_empty(value);
}

}  // namespace starling::replica
