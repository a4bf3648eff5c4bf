// Writes to packed strings. A change builds new rows from the old ones, a
// checkpoint writes these rows as they are, and then the string is clean without a copy.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

MemTable::Where MemTable::where_is(const PackedObject& packed) const {
  if (packed.mark == live_.mark()) {
    return Where::live;
  }
  return frozen_ != nullptr && packed.mark == frozen_->changes.mark() ? Where::frozen
                                                                      : Where::clean;
}

MemTable::Below MemTable::below_live(const PackedObject* packed, Where where) {
  if (packed == nullptr) {
    return {};
  }
  const std::uint8_t stored = where == Where::clean ? std::uint8_t{0} : packed->stored_rows;
  if (where == Where::live) {
    return {packed->existed, stored, packed->stored_deadline()};
  }
  return {presence(packed->is_visible), static_cast<std::uint8_t>(stored | packed->string_rows()),
          plain_index_time(packed->cell(CellKind::deadline))};
}

// ---------------------------------------------------------------- changes

// Returns the packed string to change. Null if the key has nothing stored; nullopt if the object
// must be changed cell by cell. A loaded object that is a string, or empty, is packed first.
std::optional<PackedObject*> MemTable::string_to_change(const ObjectKey& object) {
  const auto [entry, packed] = find(object);
  if (packed != nullptr) {
    return packed->is_string() ? std::optional(packed) : std::nullopt;
  }
  if (entry == nullptr) {
    return stored_.may_hold(hash_of(object)) ? std::nullopt : std::optional<PackedObject*>(nullptr);
  }
  if (!entry->complete || entry->has_changes()) {
    return std::nullopt;
  }
  if (entry->cells.empty()) {
    drop(*entry);
    return nullptr;
  }
  return is_string(entry->cells) && pack(*entry) ? std::optional(find(object).packed)
                                                 : std::nullopt;
}

template <typename Edit>
bool MemTable::change_string(const CellKey& key, const Edit& edit) {
  const bool is_of_string = string_row(key.cell.kind()) != 0 && key.cell.subkey().empty();
  const auto found = is_of_string ? string_to_change(key.object) : std::nullopt;
  if (!found) {
    return false;
  }
  PackedObject* const old = *found;
  StringCells cells = old != nullptr ? old->cells() : StringCells();
  std::string_view& cell = cells[index_of(key.cell.kind())];
  changed_cell_.clear();
  const bool edit_shows = edit(cell, changed_cell_);
  const std::string_view before = std::exchange(cell, {});
  const std::string_view added = cells[index_of(CellKind::string_totals)];
  const bool is_visible = (edit_shows && key.cell.kind() != CellKind::deadline) ||
                          !cells[index_of(CellKind::string_register)].empty() ||
                          (!added.empty() && is_present(increments(added)));
  cell = changed_cell_;
  if (cells[0].size() + cells[1].size() + cells[2].size() > most_packed_bytes) {
    return false;
  }
  if (!before.empty() && before.size() == cell.size() && where_is(*old) == Where::live &&
      old->is_visible == is_visible) {
    old->overwrite(before, cell);
  } else {
    write_string(key.object, old, cells, is_visible);
  }
  if (key.cell.kind() == CellKind::deadline) {
    follow_deadline(key.object, packed_deadline(changed_cell_));
  }
  return true;
}

namespace {

// Totals alone do not tell, because memory may have a counter tombstone that the disk has dropped.
bool shows_more_than_text(const PackedObject& string) {
  return !string.cell(CellKind::deadline).empty() ||
         (string.is_visible && string.cell(CellKind::string_register).empty());
}

}  // namespace

void MemTable::write_string(const ObjectKey& object, PackedObject* old, const StringCells& cells,
                            bool is_visible) {
  const Where where = old != nullptr ? where_is(*old) : Where::clean;
  const bool is_beyond_text = !cells[index_of(CellKind::deadline)].empty() ||
                              !cells[index_of(CellKind::string_totals)].empty();
  if (is_beyond_text && (old == nullptr || !stored_.is_complete() || !shows_more_than_text(*old))) {
    stored_.add_beyond_text(hash_of(object));
  }
  const bool ours = where == Where::live || (where == Where::frozen && mutant("frozen_rewritten"));
  if (ours && old->is_visible == is_visible && old->rewrite(cells)) {
    return;
  }
  const Below below = below_live(old, where);
  PackedObject::Ptr made = PackedObject::make(object, cells, below.deadline);
  made->is_visible = is_visible;
  made->used = true;
  made->existed = below.existed;
  if (!mutant("string_forgets_rows")) {
    made->stored_rows = below.stored_rows & all_string_rows;
  }
  put_packed(std::move(made), hash_of(object), old);
}

// While memory has room, the read is worth its cost: it keeps the number of keys known. A blind
// write leaves its read to the checkpoint. So writers read again if checkpoints fall behind, which
// slows them down before memory is full and all of them have to wait. A text that is too long for a
// packed string saves nothing, because its checkpoint would read the old one.
bool MemTable::prefers_blind_write(const ObjectKey& object, std::size_t text_bytes) const {
  const std::size_t half = limits_.memory_bytes / 2;
  return text_bytes <= most_packed_bytes && bytes() > half &&
         (frozen_ == nullptr || frozen_->changes.bytes() + live_.bytes() < half) &&
         !store_.known_damage().any() && allows_blind_write(object);
}

// A range tombstone would leave open whether the row on disk counts as a key.
bool MemTable::allows_blind_write(const ObjectKey& object) const {
  const auto [entry, packed] = find(object);
  if (entry != nullptr || packed != nullptr) {
    return false;
  }
  const std::uint64_t key_hash = hash_of(object);
  return stored_.may_hold(key_hash) &&
         (!stored_.may_hold_beyond_text(key_hash) || mutant("blind_over_anything")) &&
         !has_range_tombstone(object);
}

// The writer had seen the text on disk, so the new one replaces it, whatever it is.
void MemTable::write_blindly(const ObjectKey& object, const Sibling& text) {
  constexpr CellKind kind = CellKind::string_register;
  changed_cell_.clear();
  append_stored(changed_cell_, kind, text, origins_);
  StringCells cells;
  cells[index_of(kind)] = changed_cell_;
  PackedObject::Ptr made = PackedObject::make(object, cells);
  made->used = true;
  made->existed = mutant("blind_write_existed") ? Presence::present : Presence::unknown;
  made->stored_rows = string_row(kind);
  put_packed(std::move(made), hash_of(object), nullptr);
}

// Makes a new version of a string a part of the live generation. `old` is null if there is none.
void MemTable::put_packed(PackedObject::Ptr made, std::uint64_t key_hash, PackedObject* old) {
  note_dirty(key_hash, old != nullptr && old->is_visible);
  if (!key_lists_.empty()) {
    key_lists_.wrote(made->object(), key_hash);
  }
  PackedObject* fresh = nullptr;
  if (old == nullptr) {
    fresh = &objects_.add(std::move(made), key_hash);
  } else {
    const Where where = where_is(*old);
    fresh = &objects_.replace(*old, std::move(made));
    if (where == Where::live) {
      live_.let_go(*old);
      PackedObject::Delete()(old);
    } else if (where == Where::frozen) {
      old->replaced = true;  // the checkpoint job reads it
    } else {
      (void)forget(*old);
    }
  }
  live_.take_in(*fresh);
  last_found_ = {.packed = fresh};
}

DottedCell MemTable::survivors(CellKind kind, std::string_view cell,
                               const VersionVector& context) const {
  if (cell.empty() || mutant("packed_drops_unseen")) {
    return {};
  }
  auto values = std::get<DottedCell>(unpacked(kind, cell));
  values.kill(context);
  return values;
}

bool MemTable::assign_string(const CellKey& key, const Sibling& sibling,
                             const VersionVector& context, bool saw_all) {
  if (sibling.bytes.size() > most_packed_bytes) {
    return false;  // too large: do not copy it into the scratch buffer, which would stay that large
  }
  const bool changed = change_string(key, [&](std::string_view before, std::string& now) {
    if (!saw_all) {
      if (DottedCell values = survivors(key.cell.kind(), before, context); !values.empty()) {
        values.assign(sibling);
        append_stored(now, key.cell.kind(), CellValue(std::move(values)), origins_);
        return true;
      }
    }
    append_stored(now, key.cell.kind(), sibling, origins_);
    return true;
  });
  if (changed || key.cell != CellName(CellKind::string_register, {}) ||
      !(saw_all || covers_older_ops(context)) || !allows_blind_write(key.object)) {
    return changed;
  }
  write_blindly(key.object, sibling);
  return true;
}

bool MemTable::kill_string(const CellKey& key, const VersionVector& context, bool saw_all) {
  const auto kill = [&](std::string_view before, std::string& now) {
    DottedCell values = saw_all ? DottedCell() : survivors(key.cell.kind(), before, context);
    if (!values.empty()) {
      append_stored(now, key.cell.kind(), CellValue(std::move(values)), origins_);
    }
    return !now.empty();
  };
  return !is_totals(key.cell.kind()) && change_string(key, kill);
}

template <typename Change>
bool MemTable::edit_increments(std::string_view before, std::string& now, const Change& change) {
  CellValue& value = increments(before);
  change(std::get<OriginTotals>(value));
  if (!is_empty(value)) {
    append_stored(now, CellKind::string_totals, value, origins_);
  }
  increments_.stored = now;
  return is_present(value);
}

bool MemTable::add_to_string(const CellKey& key, const TotalPart& part) {
  return change_string(key, [&](std::string_view before, std::string& now) {
    return append_counted(now, before, part, origins_) ||
           edit_increments(before, now, [&](OriginTotals& totals) { totals.join(part); });
  });
}

bool MemTable::reset_string(const CellKey& key, const ObservedTotal& observed,
                            const Dot& reset_dot) {
  return change_string(key, [&](std::string_view before, std::string& now) {
    return edit_increments(before, now,
                           [&](OriginTotals& totals) { totals.reset(observed, reset_dot); });
  });
}

// Increments stay until a reset names them.
bool MemTable::kill_whole_string(const ObjectKey& object, const VersionVector& context,
                                 bool saw_all) {
  const ObjectTable::Found found = find(object);
  if (found.packed == nullptr || !found.packed->is_string()) {
    return false;
  }
  const std::uint8_t rows = found.packed->string_rows();
  const bool expires = (rows & string_row(CellKind::deadline)) != 0;
  return (!expires || kill_string({object, {CellKind::deadline, {}}}, context, saw_all)) &&
         ((rows & string_row(CellKind::string_register)) == 0 ||
          kill_string({object, {CellKind::string_register, {}}}, context, saw_all));
}

// ---------------------------------------------------------------- kills of a whole database

// Clean strings are dropped and read again under the range tombstone. Dirty strings are killed as
// cells, or dropped at once if the kill covers everything; then the range tombstone deletes their
// rows.
void MemTable::kill_packed(const RangeTombstone& tombstone) {
  const auto covered_of = [&](auto& strings) {
    std::vector<PackedObject*> covered;
    for (PackedObject& string : strings) {
      if (tombstone.covers(string.object())) {
        covered.push_back(&string);
      }
    }
    return covered;
  };
  last_found_ = {};
  for (PackedObject* clean : covered_of(packed_)) {
    drop_clean(*clean);
  }
  const auto no_increments = [](const PackedObject& string) {
    return (string.string_rows() & string_row(CellKind::string_totals)) == 0;
  };
  for (PackedObject* dirty : covered_of(live_.packed())) {
    if (tombstone.everything && no_increments(*dirty)) {
      (void)objects_.take(*dirty).release();
      live_.let_go(*dirty);
      PackedObject::Delete()(dirty);
    } else {
      unpack(*dirty);
    }
  }
  if (frozen_ == nullptr) {
    return;
  }
  for (PackedObject* frozen : covered_of(frozen_->changes.packed())) {
    if (frozen->replaced) {
      continue;
    }
    if (tombstone.everything && no_increments(*frozen)) {
      (void)objects_.take(*frozen).release();
      frozen->replaced = true;
    } else {
      unpack(*frozen);
    }
  }
}

// ---------------------------------------------------------------- checkpoints

std::size_t MemTable::thaw_packed(std::size_t most) {
  std::size_t done = 0;
  for (; done < most && !written_.packed().empty(); ++done) {
    PackedObject& string = written_.packed().front();
    if (string.replaced) {
      written_.let_go(string);
      PackedObject::Delete()(&string);
    } else if (!string.is_visible) {  // at most the tombstone of a counter is left
      drop_clean(string);
    } else {
      written_.let_go(string);
      string.mark = 0;
      keep_clean(string);
    }
  }
  return done;
}

// The checkpoint has failed: frozen strings are dirty again, unless a newer version exists.
void MemTable::unfreeze_packed(Generation& frozen) {
  while (!frozen.packed().empty()) {
    PackedObject& string = frozen.packed().front();
    frozen.let_go(string);
    if (!string.replaced) {
      live_.take_in(string);
      continue;
    }
    const PackedObject::Ptr old(&string);
    const auto [entry, newer] = find(string.object());
    if (newer != nullptr && where_is(*newer) == Where::live) {
      newer->stored_rows |= string.stored_rows;
      if (!mutant("stale_stored_deadline")) {
        newer->forget_stored_deadline();
      }
      if (!live_.keys()[string.db()].emptied) {
        live_.note_existence(*newer, string.existed);
      }
    } else if (ObjectChanges* const object = live_.object(entry)) {
      // A kill may have been applied since.
      live_.note_existence(*object, Presence::unknown, object->exists);
    }
  }
}

}  // namespace starling::replica
