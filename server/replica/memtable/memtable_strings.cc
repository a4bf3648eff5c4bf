// Changes of packed strings.
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

template <typename Edit>
bool MemTable::change_string(const CellKey& key, const Edit& edit) {
  const bool is_of_string = string_row(key.cell.kind()) != 0 && key.cell.subkey().empty();
  const auto found = is_of_string ? packed_to_change(key.object, Form::string) : std::nullopt;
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
  put_packed(std::move(made), below, object, old);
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
  const Below below{mutant("blind_write_existed") ? Presence::present : Presence::unknown,
                    string_row(kind), std::nullopt};
  put_packed(PackedObject::make(object, cells), below, object, nullptr);
}

bool MemTable::change_register(const CellKey& key, const RegisterChange& change) {
  return change_string(key, [&](std::string_view before, std::string& now) {
    append_changed(now, key.cell.kind(), before, change);
    return !now.empty();
  });
}

bool MemTable::assign_string(const CellKey& key, const RegisterChange& change) {
  if (change.value->bytes.size() > most_packed_bytes) {
    return false;  // too large: do not copy it into the scratch buffer, which would stay that large
  }
  if (change_register(key, change)) {
    return true;
  }
  if (key.cell.kind() != CellKind::string_register || !key.cell.subkey().empty() ||
      !(change.saw_all || covers_older_ops(change.context)) || !allows_blind_write(key.object)) {
    return false;
  }
  write_blindly(key.object, *change.value);
  return true;
}

bool MemTable::kill_string(const CellKey& key, const RegisterChange& removal) {
  return !is_totals(key.cell.kind()) && change_register(key, removal);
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

bool MemTable::append_added(std::string& now, std::string_view before, const TotalPart& part) {
  return append_counted(now, before, part, origins_) ||
         edit_increments(before, now, [&](OriginTotals& totals) { totals.join(part); });
}

bool MemTable::add_to_string(const CellKey& key, const TotalPart& part) {
  return change_string(key, [&](std::string_view before, std::string& now) {
    return append_added(now, before, part);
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
bool MemTable::kill_whole_string(const ObjectKey& object, const RegisterChange& removal) {
  const ObjectTable::Found found = find(object);
  if (found.packed == nullptr || !found.packed->is_string()) {
    return false;
  }
  const std::uint8_t rows = found.packed->string_rows();
  const bool expires = (rows & string_row(CellKind::deadline)) != 0;
  return (!expires || kill_string({object, {CellKind::deadline, {}}}, removal)) &&
         ((rows & string_row(CellKind::string_register)) == 0 ||
          kill_string({object, {CellKind::string_register, {}}}, removal));
}

}  // namespace starling::replica
