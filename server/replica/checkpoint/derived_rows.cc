#include "server/replica/checkpoint/derived_rows.h"

#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/base/forward_reads.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/pages/state_check.h"
#include "server/replica/memtable/deadlines.h"

namespace starling::replica {

StoreResult<void> DerivedRows::begin() {
  const auto version = TRY(base_.snapshot().get(derived_version_key()));
  if (base_.tombstones().any_wide()) {
    all_counts_ = base_.snapshot().scan(counts_key({}), counts_end());
  }
  if (version == derived_version) {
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

// ---------------------------------------------------------------- keys

// Keys at the checkpoint = keys at W + keys created - keys deleted by frozen objects. If the main
// thread did not know whether an object existed, the stored rows tell.
StoreResult<void> DerivedRows::count_key(const FrozenObject& frozen) {
  Presence existed = frozen.changes.existed;
  Presence exists = frozen.changes.exists;
  const std::uint8_t db = frozen.changes.entry->db();
  if (existed == Presence::unknown && frozen.changes.is_blind) {
    const auto has_text = TRY(has_stored_text(base_.snapshot(), frozen.key()));
    existed = presence(has_text);
  } else if (existed == Presence::unknown) {
    const auto before = TRY(keys_at_w(db));
    if (before == 0) {
      existed = Presence::absent;
    }
  }
  if (existed == Presence::unknown || exists == Presence::unknown) {
    const auto looked = existence(
        frozen.prefix, frozen.cells, base_.rows_of(frozen.prefix, looking_), base_.origins(),
        [&](const MergedCell& cell) -> StoreResult<std::optional<CellValue>> {
          return base_.joined(frozen.key(), cell);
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
  const auto stored = TRY(base_.snapshot().get(key_count_key(db)));
  return keys_at_w_[db] = decode_key_count(stored);
}

// ---------------------------------------------------------------- items

StoreResult<std::optional<Counts>> DerivedRows::count_items(const FrozenObject& frozen) {
  auto next = frozen.cells.begin();
  while (next != DirtyCells::end() && !(*next).may_change_counts()) {
    ++next;
  }
  if (next == DirtyCells::end()) {
    return std::nullopt;
  }
  if (const Cells& cells = frozen.changes.cells;
      cells.has_directory() && cells.directory().counts) {
    return checked(frozen, *cells.directory().counts);
  }
  const auto at_w =
      TRY(frozen.changes.existed == Presence::absent ? Counts() : counts_at_w(frozen.prefix));
  const auto counts = TRY(after_changes(frozen, at_w));
  return counts == at_w ? std::nullopt : std::optional(counts);
}

StoreResult<Counts> DerivedRows::checked(const FrozenObject& frozen, const Counts& in_memory) {
  const StoredShape::Form form = frozen.changes.shape.get().form;
  if (form == StoredShape::Form::no_rows || form == StoredShape::Form::key_row ||
      frozen.changes.existed == Presence::absent || mutant("write_hides_lost_row")) {
    return in_memory;
  }
  const auto from_disk = [&]() -> StoreResult<Counts> {
    const auto at_w = TRY(stored_counts(base_.snapshot(), frozen.prefix));
    return at_w ? after_changes(frozen, *at_w) : in_memory;
  };
  auto counts = from_disk();
  if (!counts && counts.error().code == StoreError::Code::corruption) {
    damage_.note(frozen.prefix, counts.error().message);
    return in_memory;  // a corrupt block must not stop the checkpoint
  }
  if (counts && *counts != in_memory) {
    damage_.note(frozen.prefix, StateCheck::missing_items);
  }
  return counts;
}

// All registers come before the totals, so a register meets its twin as it was, and totals meet
// theirs as it is now.
StoreResult<Counts> DerivedRows::after_changes(const FrozenObject& frozen,
                                               const Counts& at_w) const {
  Counts counts = at_w;
  for (const CellView cell : frozen.cells) {
    if (!cell.may_change_counts()) {
      continue;
    }
    const CellName name = cell.name();
    const auto before = was(frozen, name, cell, at_w);
    const auto after = before ? now(frozen, name, cell, at_w) : before;
    auto twin = after;
    if (after && *before != *after && has_twin(name.kind())) {
      const CellName other = twin_of(name);
      twin = is_totals(name.kind()) ? now(frozen, other, frozen.cells.find(other), at_w)
                                    : was(frozen, other, std::nullopt, at_w);
    }
    if (!twin) {
      return std::unexpected(twin.error());
    }
    counts.add(name.kind(), change_of(*before, *after), *twin == Presence::present);
  }
  return counts;
}

// Reads the stored cell, unless the main thread or the counts tell.
StoreResult<Presence> DerivedRows::was(const FrozenObject& frozen, const CellName& name,
                                       const std::optional<CellView>& change,
                                       const Counts& at_w) const {
  if (change && change->state.was != Presence::unknown) {
    return change->state.was;
  }
  if (is_totals(name.kind()) ? at_w.totals_beside(twin_of(name.kind())) == 0 : at_w.zero()) {
    return Presence::absent;
  }
  std::string key = frozen.prefix;
  append_cell_name(key, name);
  const auto stored = TRY(base_.cell(key, name.kind()));
  return StoreResult<Presence>(presence_of(stored));
}

StoreResult<Presence> DerivedRows::now(const FrozenObject& frozen, const CellName& name,
                                       const std::optional<CellView>& change,
                                       const Counts& at_w) const {
  if (!change || !change->state.is_partial) {
    return change ? change->presence() : was(frozen, name, change, at_w);
  }
  const auto joined = TRY(base_.read(frozen.key(), name, change));
  return StoreResult<Presence>(presence(joined && is_present(*joined)));
}

StoreResult<Counts> DerivedRows::counts_at_w(const std::string& prefix) {
  if (const auto known = objects_.old_counts()) {
    return *known;
  }
  const std::string row = counts_key(prefix);
  if (all_counts_ != nullptr) {
    const auto stored = TRY(read_forward(*all_counts_, row));
    return StoreResult<Counts>(decode_counts(stored).value_or(Counts{}));
  }
  const auto stored = TRY(base_.snapshot().get(row));
  return stored ? decode_counts(*stored).value_or(Counts{}) : Counts{};
}

StoreResult<std::optional<Counts>> DerivedRows::if_changed(const std::string& prefix,
                                                           const Counts& counts,
                                                           std::int64_t stored_totals) {
  const auto before = TRY(anew_ ? StoreResult<Counts>{} : counts_at_w(prefix));
  if (stored_totals < before.field_totals + before.member_totals &&
      !mutant("delete_hides_lost_row")) {
    damage_.note(prefix, StateCheck::missing_items);
  }
  return before != counts ? std::optional(counts) : std::nullopt;
}

// ---------------------------------------------------------------- rows

// The rows that are derived again win over these erases.
StoreResult<void> DerivedRows::erase_old_rows() {
  const Snapshot& old = base_.snapshot();
  TRY(rows_.erase_all(*old.scan(counts_key({}), counts_end())));
  return rows_.erase_all(*old.scan(deadline_rows_from(0), deadline_rows_end()));
}

StoreResult<void> DerivedRows::finish() {
  if (anew_ || base_.tombstones().any_wide()) {
    const auto old = base_.snapshot().scan(key_counts_begin(), key_counts_end());
    for (; old->valid(); old->next()) {
      key_change_.try_emplace(static_cast<std::uint8_t>(old->key().back()));
    }
    TRY(old->status());
  }
  for (const auto& [db, change] : key_change_) {
    const auto before = TRY(counts_keys_anew(db) ? StoreResult<std::int64_t>(0) : keys_at_w(db));
    rows_.set_key_count(db, before + change);
  }
  return anew_ ? erase_old_rows() : StoreResult<void>();
}

}  // namespace starling::replica
