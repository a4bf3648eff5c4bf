#include "server/replica/checkpoint/transfer/transfer_indexer.h"

#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/forward_reads.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/counter_tombstones.h"

namespace starling::replica {

TransferIndexer::TransferIndexer(Store& store, CheckpointWriter& file, std::size_t sort_bytes,
                                 const Snapshot* base, const OriginTable& origins)
    : file_(file),
      base_(base),
      origins_(origins),
      rows_(store, sort_bytes),
      writer_(file, rows_, base, origins, {store.key_row_bytes()}),
      registers_(store, sort_bytes) {
  if (base == nullptr) {
    rows_.put(derived_version_key(), derived_version);
  } else {
    base_cells_ = base->scan({}, meta_prefix);
    other_cells_ = base->scan({}, meta_prefix);
    base_counts_ = base->scan(counts_key({}), counts_end());
  }
}

template <typename T>
T TransferIndexer::value_of(StoreResult<T> result) {
  if (!result) {
    status_ = std::unexpected(std::move(result.error()));
    return T();
  }
  return *std::move(result);
}

void TransferIndexer::move_to(std::string_view row, const ObjectKey& object) {
  if (!object_.prefix.empty() && row.starts_with(object_.prefix)) {
    return;
  }
  end_object();
  object_ = {.prefix = encode_object_prefix(only_group, object), .db = object.db};
  if (base_ != nullptr) {
    step_to(*base_cells_, object_.prefix);
    object_.has_rows = base_cells_->valid() && base_cells_->key().starts_with(object_.prefix);
    writer_.begin_at(object_.prefix, *base_cells_);
  } else {
    writer_.begin(object_.prefix);
  }
}

std::string_view TransferIndexer::read(std::string_view row, const CellKey& key) {
  move_to(row, key.object);
  last_read_ = value_of(read_forward(*base_cells_, row));
  return last_read_;
}

StoreResult<void> TransferIndexer::write(std::string_view row, const CellKey& key,
                                         const CellValue& before, const CellValue& now,
                                         std::string_view stored) {
  move_to(row, key.object);
  const CellKind kind = key.cell.kind();
  if (needs_tombstone_row(kind, now)) {
    rows_.put(tombstone_row(row), {});
  }
  writer_.write(row.substr(object_.prefix.size()), stored, last_read_);
  if (is_value(kind)) {
    object_.visible_before += is_present(before) ? 1 : 0;
    object_.visible_now += is_present(now) ? 1 : 0;
  }
  if (is_element(kind) && is_present(before) != is_present(now)) {
    count(row, key.cell, is_present(now));
  }
  return writer_.status();
}

// The two halves of an item change one after the other: first the register beside the old totals,
// then the totals beside the new register.
void TransferIndexer::count(std::string_view row, const CellName& name, bool is_visible) {
  if (!object_.counts) {
    object_.counts = writer_.old_counts();
  }
  if (!object_.counts) {
    const std::string_view stored =
        value_of(read_forward(*base_counts_, counts_key(object_.prefix)));
    object_.counts = decode_counts(stored).value_or(Counts{});
  }
  const CellKind kind = name.kind();
  bool twin = false;
  if (is_totals(kind)) {
    twin = has_register(twin_of(name));
  } else if (has_twin(kind)) {
    twin = object_.counts->totals_beside(kind) > 0 && is_visible_in_base(twin_of(name));
    if (next_register_ != nullptr) {
      forget_registers();  // a sorted set follows a hash under the same key
    }
    row.remove_prefix(object_.prefix.size());
    is_visible ? registers_.put(row, {}) : registers_.erase(row);
  }
  object_.counts->add(kind, is_visible ? 1 : -1, twin);
}

bool TransferIndexer::has_register(const CellName& name) {
  if (next_register_ == nullptr) {
    next_register_ = registers_.rows();
  }
  std::string key;
  append_cell_name(key, name);
  next_register_->seek(key);
  const bool has_changed = next_register_->valid() && next_register_->key() == key;
  return has_changed && !mutant("transfer_counts_halves") ? !next_register_->value().empty()
                                                          : is_visible_in_base(name);
}

bool TransferIndexer::is_visible_in_base(const CellName& name) {
  if (!object_.has_rows) {
    return false;
  }
  std::string row = object_.prefix;
  append_cell_name(row, name);
  const auto stored = value_of(base_->get(row));
  return stored && is_visible_row(name.kind(), *stored);
}

bool TransferIndexer::is_visible_row(CellKind kind, std::string_view stored) const {
  const auto value = decode_stored(kind, stored, origins_);
  return is_value(kind) && value && is_present(*value);
}

// True if the object has a visible cell that does not change.
bool TransferIndexer::has_other_cells() {
  if (!object_.has_rows || mutant("transfer_counts_changed_cells")) {
    return false;
  }
  RowIterator& rows = *other_cells_;
  std::size_t visible = 0;
  for (step_to(rows, object_.prefix); rows.valid() && rows.key().starts_with(object_.prefix);
       rows.next()) {
    const auto key = decode_cell_key(rows.key());
    if (key && is_visible_row(key->cell.kind(), rows.value()) &&
        ++visible > object_.visible_before) {
      return true;
    }
  }
  value_of(rows.status());
  return false;
}

void TransferIndexer::forget_registers() {
  if (next_register_ != nullptr) {
    value_of(std::exchange(next_register_, nullptr)->status());
  }
  registers_.clear();
}

void TransferIndexer::end_object() {
  if (!object_.prefix.empty()) {
    value_of(writer_.end(object_.counts));
  }
  const bool is_visible = object_.visible_now > 0;
  if (is_visible != (object_.visible_before > 0) && !has_other_cells()) {
    key_change_[object_.db] += is_visible ? 1 : -1;
  }
  forget_registers();
}

StoreResult<void> TransferIndexer::finish() {
  end_object();
  for (const auto& [db, change] : key_change_) {
    const auto before = base_ != nullptr ? value_of(base_->get(key_count_key(db))) : std::nullopt;
    rows_.set_key_count(db, decode_key_count(before) + change);
  }
  const auto written = status_ ? rows_.write_to(file_) : status_;
  rows_.clear();  // here, so that the main thread deletes no files
  return written ? file_.finish() : written;
}

}  // namespace starling::replica
