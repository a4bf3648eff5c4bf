// Merges the rows of one object with changes that are not on disk yet.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/cells/dirty_cells.h"
#include "server/replica/memtable/memtable.h"
#include "storage/store.h"

namespace starling::replica {

// One cell of an object: its row, a change of it, or both.
struct MergedCell {
  std::string row;                    // the key of its row
  std::optional<CellName> name;       // nullopt if this key does not decode
  std::optional<std::string> stored;  // the bytes of its row, if there is one
  std::optional<CellView> change;
};

// Visits the cells of one object in the order of their names. `rows` must be at the first row of
// the object, if it has any. It ends behind the last one, unless the visitor stops earlier. The
// visitor returns a StoreResult<MemTable::Walk>.
template <typename Visit>
StoreResult<void> merge_cells(const std::string& prefix, const DirtyCells& changes,
                              RowIterator& rows, const Visit& visit) {
  auto change = changes.begin();
  std::string changed_row = prefix;
  const auto change_from = [&](DirtyCells::Iterator next) {
    change = next;
    if (change != changes.end()) {
      set_cell(changed_row, prefix, (*change).name());
    }
  };
  change_from(change);
  const auto has_row = [&] { return rows.valid() && rows.key().starts_with(prefix); };
  while (has_row() || change != changes.end()) {
    const bool is_stored = has_row() && (change == changes.end() || rows.key() <= changed_row);
    MergedCell cell;
    if (change != changes.end() && (!is_stored || rows.key() == changed_row)) {
      cell = {changed_row, (*change).name(), std::nullopt, *change};
      change_from(++change);
    }
    if (is_stored) {
      cell.row = rows.key();
      cell.stored = rows.value();
      if (auto key = cell.name ? std::nullopt : decode_cell_key(cell.row)) {
        cell.name = std::move(key->cell);
      }
      rows.next();
    }
    const StoreResult<MemTable::Walk> walk = visit(cell);
    if (!walk) {
      return std::unexpected(walk.error());
    }
    if (*walk == MemTable::Walk::stop) {
      return {};
    }
    if (*walk == MemTable::Walk::next_kind) {
      const CellName next = CellName::behind(cell.name->kind());
      change_from(changes.lower_bound(next));
      set_cell(cell.row, prefix, next);
      if (has_row() && rows.key() < cell.row) {
        rows.seek(cell.row);
      }
    }
  }
  return rows.status();
}

// Whether the rows of an object make it visible, and whether it is visible with the changes.
struct Existence {
  bool on_disk = false;
  bool now = false;
};
// `join` returns a StoreResult<std::optional<CellValue>>: the cell with its change; nullopt if its
// row does not decode. Such a cell does not count.
template <typename Join>
StoreResult<Existence> existence(const std::string& prefix, const DirtyCells& changes,
                                 RowIterator& rows, const OriginTable& origins, const Join& join) {
  Existence found;
  rows.seek(prefix);
  const auto look = [&](const MergedCell& cell) -> StoreResult<MemTable::Walk> {
    if (!cell.name || !is_value(cell.name->kind())) {
      return MemTable::Walk::on;
    }
    if (cell.stored && !found.on_disk) {
      const auto stored = decode_stored(cell.name->kind(), *cell.stored, origins);
      found.on_disk = stored && is_present(*stored);
    }
    if (!found.now) {
      const StoreResult<std::optional<CellValue>> now = join(cell);
      if (!now) {
        return std::unexpected(now.error());
      }
      found.now = *now && is_present(**now);
    }
    return found.on_disk && found.now ? MemTable::Walk::stop : MemTable::Walk::on;
  };
  const auto merged = merge_cells(prefix, changes, rows, look);
  return merged ? StoreResult<Existence>(found) : std::unexpected(merged.error());
}

}  // namespace starling::replica
