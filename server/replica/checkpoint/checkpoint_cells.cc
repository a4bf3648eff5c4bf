#include "server/replica/checkpoint/checkpoint_cells.h"

#include <forward_list>
#include <utility>
#include <vector>

#include "server/replica/base/row_keys.h"

namespace starling::replica {

StoreResult<StoredShape> CheckpointCells::write_whole(std::string_view prefix, StoredShape shape,
                                                      std::span<const StoredCell> cells,
                                                      const Counts& counts, bool has_new_counts) {
  collect_objects_below(prefix);
  if (gc_.has_found() && gc_.next_key().starts_with(prefix)) {
    begin(prefix, shape);
    for (const StoredCell& cell : cells) {
      if (cell.changed) {
        write(cell);
      }
    }
    return end(has_new_counts ? std::optional(counts) : std::nullopt);
  }
  // Unchanged cells, too: memory may have a tombstone that the disk has dropped.
  std::vector<StoredCell> copy;
  std::forward_list<std::string> bytes;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (auto left = collected(prefix, cells[i])) {
      if (copy.empty()) {
        copy.assign(cells.begin(), cells.end());
      }
      copy[i].stored = bytes.emplace_front(std::move(*left));
    }
  }
  return writer_.write_whole(prefix, shape, copy.empty() ? cells : copy, counts, has_new_counts);
}

void CheckpointCells::begin(std::string_view prefix, StoredShape shape) {
  collect_objects_below(prefix);
  const RowIterator* const rows =
      shape.form == StoredShape::Form::cell_rows ? nullptr : base_.prefetched(prefix);
  rows != nullptr ? writer_.begin_at(prefix, *rows) : writer_.begin(prefix, shape);
}

void CheckpointCells::begin_at(std::string_view prefix, const RowIterator& rows) {
  collect_objects_below(prefix);
  writer_.begin_at(prefix, rows);
}

void CheckpointCells::write(const StoredCell& cell, std::optional<std::string_view> before) {
  if (gc_.has_found()) {
    const std::string key = std::string(writer_.prefix()).append(writer_.name_of(cell));
    collect_cells_below(key);
    gc_.pass_over(key);
  }
  const auto left = collected(writer_.prefix(), cell);
  writer_.write(writer_.name_of(cell), left ? *left : cell.stored, before);
}

void CheckpointCells::write(const CellName& name, const CellValue& value,
                            std::optional<std::string_view> before) {
  stored_.clear();
  if (!is_empty(value)) {
    append_stored(stored_, name.kind(), value, origins_);
  }
  write(StoredCell{name.kind(), name.place(), name.subkey(), stored_}, before);
}

StoreResult<StoredShape> CheckpointCells::end(const std::optional<Counts>& new_counts) {
  if (gc_.has_found()) {
    collect_cells_below(prefix_end(writer_.prefix()));
  }
  return writer_.end(new_counts);
}

StoreResult<void> CheckpointCells::collect_up_to(std::string_view prefix) {
  collect_objects_below(prefix);
  gc_.pass_over(prefix);
  return writer_.status();
}

void CheckpointCells::collect_objects_below(std::string_view bound) {
  while (gc_.has_found() && gc_.next_key() < bound) {
    writer_.begin_in_same_shape(*object_prefix_of(gc_.next_key()));
    (void)end(std::nullopt);  // the writer keeps an error
  }
}

void CheckpointCells::collect_cells_below(std::string_view bound) {
  while (const TombstoneGc::Cell* cell = gc_.next_below(bound)) {
    writer_.write(std::string_view(cell->key).substr(writer_.prefix().size()),
                  encode_collected(cell->key, cell->kind, std::get<OriginTotals>(cell->value)));
  }
}

// The bytes of the cell without the tombstones that can go. nullopt if it has no counter
// tombstones.
std::optional<std::string> CheckpointCells::collected(std::string_view prefix,
                                                      const StoredCell& cell) {
  if (is_removal(cell.kind) && !cell.stored.empty()) {
    gc_.note(std::string(prefix).append(writer_.name_of(cell)));
  }
  if (!is_totals(cell.kind) || cell.stored.empty() || plain_totals(cell.stored, {}, origins_)) {
    return std::nullopt;
  }
  const auto value = decode_stored(cell.kind, cell.stored, origins_);
  if (!value || !std::get<OriginTotals>(*value).has_tombstones()) {
    return std::nullopt;
  }
  return encode_collected(std::string(prefix).append(writer_.name_of(cell)), cell.kind,
                          std::get<OriginTotals>(*value));
}

std::string CheckpointCells::encode_collected(std::string_view key, CellKind kind,
                                              const OriginTotals& totals) {
  const CellValue left = gc_.collect(key, totals);
  return is_empty(left) ? std::string() : encode_stored(kind, left, origins_);
}

}  // namespace starling::replica
