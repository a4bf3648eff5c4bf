#include "server/replica/checkpoint/derived_rows.h"

#include <utility>

#include "server/replica/base/forward_reads.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/deadlines.h"

namespace starling::replica {

StoreResult<void> DerivedRows::begin() {
  const auto version = base_.snapshot().get(derived_version_key());
  if (!version) {
    return std::unexpected(version.error());
  }
  if (base_.tombstones().any_wide()) {
    all_counts_ = base_.snapshot().scan(counts_key({}), counts_end());
  }
  if (*version == derived_version) {
    return {};
  }
  rows_.put(derived_version_key(), derived_version);
  // The first checkpoint of a node has nothing to derive again, and need not sweep.
  const auto rows = base_.snapshot().scan({}, {});
  anew_ = base_.snapshot().position() > 0 || rows->valid();
  if (anew_) {
    objects_.ignore_derived_rows();
  }
  return rows->status();
}

StoreResult<std::optional<Counts>> DerivedRows::follow(const FrozenObject& frozen) {
  auto counted = count_key(frozen);
  return counted ? count_items(frozen) : std::unexpected(counted.error());
}

// ---------------------------------------------------------------- keys

// Keys at the checkpoint = keys at W + keys created - keys deleted by frozen objects. If the main
// thread did not know whether an object existed, the stored rows tell.
StoreResult<void> DerivedRows::count_key(const FrozenObject& frozen) {
  Presence existed = frozen.object->existed;
  Presence exists = frozen.object->exists;
  const std::uint8_t db = frozen.key->db;
  if (existed == Presence::unknown) {
    const auto before = keys_at_w(db);
    if (!before) {
      return std::unexpected(before.error());
    }
    if (*before == 0) {
      existed = Presence::absent;
    }
  }
  if (existed == Presence::unknown || exists == Presence::unknown) {
    const auto looked = existence(
        frozen.prefix, frozen.cells, base_.rows_of(frozen.prefix, looking_), base_.origins(),
        [&](const MergedCell& cell) -> StoreResult<std::optional<CellValue>> {
          return base_.joined(*frozen.key, cell);
        });
    if (!looked && looked.error().code == StoreError::Code::corruption &&
        exists != Presence::unknown) {
      // Damaged rows count as a key, as in `has_stored_text`.
      looking_.reset();
      follow_key(db, true, exists == Presence::present);
      return {};
    }
    if (!looked) {
      return std::unexpected(looked.error());
    }
    existed = existed == Presence::unknown ? presence(looked->on_disk) : existed;
    exists = exists == Presence::unknown ? presence(looked->now) : exists;
  }
  follow_key(db, existed == Presence::present, exists == Presence::present);
  return {};
}

StoreResult<std::int64_t> DerivedRows::keys_at_w(std::uint8_t db) {
  const auto known = keys_at_w_.find(db);
  if (known != keys_at_w_.end()) {
    return known->second;
  }
  const auto stored = base_.snapshot().get(key_count_key(db));
  if (!stored) {
    return std::unexpected(stored.error());
  }
  return keys_at_w_[db] = decode_key_count(*stored);
}

// ---------------------------------------------------------------- items

// Count at the checkpoint = count at W + change by the frozen cells. If the main thread did not
// know whether a cell had a value, the stored cell tells. An object without items had none of these
// cells.
StoreResult<std::optional<Counts>> DerivedRows::count_items(const FrozenObject& frozen) {
  std::optional<Counts> counts = frozen.object->stored_counts;
  if (frozen.object->existed == Presence::absent) {
    counts.emplace();  // a load of new keys reads nothing
  }
  const auto read_counts = [&]() -> StoreResult<void> {
    if (!counts) {
      const auto read = counts_at_w(frozen.prefix);
      if (!read) {
        return std::unexpected(read.error());
      }
      counts = *read;
    }
    return {};
  };
  const auto change = change_of(frozen.cells, [&](const CellName& name) -> StoreResult<CellValue> {
    if (auto read = read_counts(); !read) {
      return std::unexpected(read.error());
    }
    if (counts->zero()) {  // at most a counter tombstone, which is never visible
      return empty_cell(name.kind());
    }
    std::string key = frozen.prefix;
    append_cell_name(key, name);
    return base_.cell(key, name.kind());
  });
  if (!change) {
    return std::unexpected(change.error());
  }
  if (change->zero()) {
    return std::nullopt;
  }
  if (auto read = read_counts(); !read) {
    return std::unexpected(read.error());
  }
  *counts += *change;
  return counts;
}

StoreResult<Counts> DerivedRows::counts_at_w(const std::string& prefix) {
  if (const auto known = objects_.old_counts()) {
    return *known;
  }
  const std::string row = counts_key(prefix);
  if (all_counts_ != nullptr) {
    const auto stored = read_forward(*all_counts_, row);
    return stored ? StoreResult<Counts>(decode_counts(*stored).value_or(Counts{}))
                  : std::unexpected(stored.error());
  }
  const auto stored = base_.snapshot().get(row);
  if (!stored) {
    return std::unexpected(stored.error());
  }
  return *stored ? decode_counts(**stored).value_or(Counts{}) : Counts{};
}

StoreResult<std::optional<Counts>> DerivedRows::if_changed(const std::string& prefix,
                                                           const Counts& counts) {
  const auto before = anew_ ? StoreResult<Counts>{} : counts_at_w(prefix);
  if (!before) {
    return std::unexpected(before.error());
  }
  return *before != counts ? std::optional(counts) : std::nullopt;
}

// ---------------------------------------------------------------- rows

// The rows that are derived again win over these erases.
StoreResult<void> DerivedRows::erase_old_rows() {
  const Snapshot& old = base_.snapshot();
  const auto erased = rows_.erase_all(*old.scan(counts_key({}), counts_end()));
  return erased ? rows_.erase_all(*old.scan(deadline_rows_from(0), deadline_rows_end())) : erased;
}

StoreResult<void> DerivedRows::finish() {
  if (anew_ || base_.tombstones().any_wide()) {
    const auto old = base_.snapshot().scan(key_counts_begin(), key_counts_end());
    for (; old->valid(); old->next()) {
      key_change_.try_emplace(static_cast<std::uint8_t>(old->key().back()));
    }
    if (auto status = old->status(); !status) {
      return status;
    }
  }
  for (const auto& [db, change] : key_change_) {
    const auto before = counts_keys_anew(db) ? StoreResult<std::int64_t>(0) : keys_at_w(db);
    if (!before) {
      return std::unexpected(before.error());
    }
    rows_.set_key_count(db, *before + change);
  }
  return anew_ ? erase_old_rows() : StoreResult<void>();
}

}  // namespace starling::replica
