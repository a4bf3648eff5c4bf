#include "server/replica/checkpoint/checkpoint_sweep.h"

#include <algorithm>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/counter_tombstones.h"

namespace starling::replica {

KeyRanges all_cells() { return {{std::string(), std::string(meta_prefix)}}; }

KeyRanges ranges_under(const RangeTombstones& tombstones) {
  KeyRanges ranges;
  if (mutant("unswept")) {
    return ranges;
  }
  if (tombstones.any_wide()) {
    return all_cells();
  }
  for (const auto& [object, killed] : tombstones.of_keys()) {
    const std::string from = encode_object_prefix(only_group, object);
    ranges.emplace_back(from, prefix_end(from));
  }
  std::ranges::sort(ranges);
  return ranges;
}

StoreResult<void> CheckpointSweep::sweep(const ObjectKey& object, const std::string& prefix,
                                         const DirtyCells& frozen, RowIterator& rows) {
  Counts counts;
  const bool counts_anew = derived_.counts_keys_anew(object.db);
  bool existed = false;
  bool exists = false;
  std::int64_t stored_totals = 0;
  const auto sweep_cell = [&](const MergedCell& cell) -> StoreResult<MemTable::Walk> {
    existed = existed || (!counts_anew && cell.stored && is_visible(cell.name, *cell.stored));
    const auto value = base_.joined(object, cell);
    if (!value) {
      ++done_.quarantined;
      return MemTable::Walk::on;
    }
    const CellKind kind = cell.name->kind();
    if (is_totals(kind) && has_twin(kind) && cell.stored && is_visible(cell.name, *cell.stored)) {
      ++stored_totals;
    }
    const bool needs_index = derived_.anew() && is_deadline(kind);
    if (cell.stored ? cell.change || needs_index || is_empty(*value) ||
                          encode_stored(kind, *value, base_.origins()) != *cell.stored
                    : !is_empty(*value)) {
      cells_.write(*cell.name, *value, cell.stored ? *cell.stored : std::string_view());
    } else if (needs_tombstone_row(kind, *value)) {
      gc_.note(cell.row);
    }
    exists = exists || (is_value(kind) && is_present(*value));
    TRY(count(object, frozen, *cell.name, *value, counts));
    return MemTable::Walk::on;
  };
  cells_.begin_at(prefix, rows);
  TRY(merge_cells(prefix, frozen, rows, sweep_cell));
  if (exists || !mutant("swept_still_counted")) {
    derived_.follow_key(object.db, existed, exists);
  }
  const auto new_counts = TRY(derived_.if_changed(prefix, counts, stored_totals));
  TRY(cells_.end(new_counts));
  return {};
}

// True if the stored cell made its key count as existing.
bool CheckpointSweep::is_visible(const std::optional<CellName>& name,
                                 const std::string& stored) const {
  if (!name || !is_value(name->kind())) {
    return false;
  }
  const auto value = decode_stored(name->kind(), stored, base_.origins());
  return value && is_present(*value);
}

StoreResult<void> CheckpointSweep::count(const ObjectKey& object, const DirtyCells& frozen,
                                         const CellName& name, const CellValue& value,
                                         Counts& counts) const {
  StoreResult<void> read;
  if (is_present(value)) {
    count_present(name.kind(), counts, [&] {
      const CellName field = twin_of(name);
      const auto half = base_.read(object, field, frozen.find(field));
      if (!half) {
        read = std::unexpected(half.error());
      }
      return half && *half && is_present(**half);
    });
  }
  return read;
}

}  // namespace starling::replica
