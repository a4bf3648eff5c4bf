#include "server/replica/checkpoint/derived_rows.h"

#include <utility>

#include "crdt/deadline.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/deadlines.h"

namespace starling::replica {

StoreResult<void> DerivedRows::begin() {
  const auto version = base_.snapshot().get(derived_version_key());
  if (!version) {
    return std::unexpected(version.error());
  }
  has_version_ = *version == derived_version;
  if (has_version_) {
    return {};
  }
  // The first checkpoint of a node has nothing to derive again, and need not sweep.
  const auto rows = base_.snapshot().scan({}, {});
  anew_ = base_.snapshot().position() > 0 || rows->valid();
  return rows->status();
}

StoreResult<void> DerivedRows::follow(const FrozenObject& frozen) {
  auto counted = count_key(frozen);
  return counted ? count_items(frozen) : counted;
}

// ---------------------------------------------------------------- deadlines

void DerivedRows::follow_deadline(std::string_view object_prefix, std::string_view field,
                                  std::int64_t before_ms, std::int64_t now_ms) {
  deadlines_.move(object_prefix, field, anew_ ? never_expires : before_ms, now_ms);
}

StoreResult<void> DerivedRows::write_deadlines(CheckpointWriter& writer) {
  const auto stale =
      anew_ ? base_.snapshot().scan(deadline_rows_from(0), deadline_rows_end()) : nullptr;
  return deadlines_.write(writer, stale.get());
}

// ---------------------------------------------------------------- keys

// Keys at the checkpoint = keys at W + keys created - keys deleted by frozen objects. If the strand
// did not know whether an object existed, the stored rows tell.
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
    if (looking_ == nullptr) {
      looking_ = base_.snapshot().scan(frozen.prefix, meta_prefix);
    }
    const auto looked =
        existence(frozen.prefix, frozen.cells, *looking_, base_.origins(),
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

// Count at the checkpoint = count at W + change by the frozen cells. If the strand did not know
// whether a cell had a value, the stored cell tells. An object without items had none of these
// cells.
StoreResult<void> DerivedRows::count_items(const FrozenObject& frozen) {
  std::string row = counts_key(frozen.prefix);
  std::optional<Counts> counts = frozen.object->stored_counts;
  if (frozen.object->existed == Presence::absent) {
    counts.emplace();  // a load of new keys reads nothing
  }
  const auto read_counts = [&]() -> StoreResult<void> {
    if (!counts) {
      const auto read = counts_at_w(row);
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
    return {};
  }
  if (auto read = read_counts(); !read) {
    return read;
  }
  *counts += *change;
  counts_.emplace_back(std::move(row), *counts);
  return {};
}

StoreResult<Counts> DerivedRows::counts_at_w(const std::string& row) const {
  const auto stored = base_.snapshot().get(row);
  if (!stored) {
    return std::unexpected(stored.error());
  }
  return *stored ? decode_counts(**stored).value_or(Counts{}) : Counts{};
}

StoreResult<void> DerivedRows::note_counts(const std::string& prefix, const Counts& counts) {
  std::string row = counts_key(prefix);
  const auto before = anew_ ? StoreResult<Counts>{} : counts_at_w(row);
  if (!before) {
    return std::unexpected(before.error());
  }
  if (*before != counts) {
    counts_.emplace_back(std::move(row), counts);
  }
  return {};
}

// ---------------------------------------------------------------- rows

StoreResult<void> DerivedRows::drop_all(const std::string& from, const std::string& to,
                                        Rows& rows) const {
  const auto old = base_.snapshot().scan(from, to);
  for (; old->valid(); old->next()) {
    rows[std::string(old->key())] = std::nullopt;
  }
  return old->status();
}

StoreResult<void> DerivedRows::add_to(Rows& rows) {
  if (!has_version_) {
    rows[derived_version_key()] = derived_version;
  }
  if (keys_anew_) {
    if (auto dropped = drop_all(key_counts_begin(), key_counts_end(), rows); !dropped) {
      return dropped;
    }
  }
  for (const auto& [db, change] : key_change_) {
    const auto before = keys_anew_ ? StoreResult<std::int64_t>(0) : keys_at_w(db);
    if (!before) {
      return std::unexpected(before.error());
    }
    const std::int64_t count = *before + change;
    rows[key_count_key(db)] = count == 0 ? std::nullopt : std::optional(encode_key_count(count));
  }
  return {};
}

// Writes the rows in ascending order, as the objects came. Deletes rows of another version that
// belong to no object.
StoreResult<void> DerivedRows::write_counts(CheckpointWriter& writer) const {
  const auto stale = anew_ ? base_.snapshot().scan(counts_key({}), counts_end()) : nullptr;
  for (const auto& [row, counts] : counts_) {
    if (auto erased = erase_stale_before(row, stale.get(), writer); !erased) {
      return erased;
    }
    const auto written = counts.zero() ? writer.erase(row) : writer.put(row, encode_counts(counts));
    if (!written) {
      return written;
    }
  }
  return erase_stale_before(counts_end(), stale.get(), writer);
}

}  // namespace starling::replica
