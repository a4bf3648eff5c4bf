// Changes of packed strings.
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

bool is_cell(const CellKey& key, CellKind kind) {
  return key.cell.kind() == kind && key.cell.subkey().empty();
}

std::size_t bytes_of_cells(const StringCells& cells) {
  return cells[0].size() + cells[1].size() + cells[2].size();
}

}  // namespace

template <typename Encode>
bool PackedWriter::edit_string(const CellKey& key, const Encode& encode) {
  const bool is_of_string = string_row(key.cell.kind()) != 0 && key.cell.subkey().empty();
  const auto found = is_of_string ? object_to_change(key.object, Form::string) : std::nullopt;
  if (!found) {
    return false;
  }
  PackedObject* const old = *found;
  StringCells cells = old != nullptr ? old->cells() : StringCells();
  std::string_view& cell = cells[index_of(key.cell.kind())];
  const bool is_cell_visible = encode(cell);
  const std::string_view before = std::exchange(cell, {});
  const std::string_view added = cells[index_of(CellKind::string_totals)];
  const bool is_visible = (is_cell_visible && key.cell.kind() != CellKind::deadline) ||
                          !cells[index_of(CellKind::string_register)].empty() ||
                          (!added.empty() && is_present(table_.increments(added)));
  cell = cell_;
  if (bytes_of_cells(cells) > most_packed_bytes) {
    return false;
  }
  if (!before.empty() && before.size() == cell.size() && table_.where_is(*old) == Where::live &&
      old->is_visible == is_visible) {
    old->overwrite(before, cell);
  } else {
    write_string(key.object, old, cells, is_visible);
  }
  if (key.cell.kind() == CellKind::deadline) {
    table_.follow_deadline(key.object, table_.packed_deadline(cell_));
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

void PackedWriter::write_string(const ObjectKey& object, PackedObject* old,
                                const StringCells& cells, bool is_visible) {
  const Where where = old != nullptr ? table_.where_is(*old) : Where::clean;
  const bool is_beyond_text = !cells[index_of(CellKind::deadline)].empty() ||
                              !cells[index_of(CellKind::string_totals)].empty();
  if (is_beyond_text &&
      (old == nullptr || !table_.stored_.is_complete() || !shows_more_than_text(*old))) {
    table_.stored_.add_beyond_text(table_.hash_of(object));
  }
  const bool ours = where == Where::live || (where == Where::frozen && mutant("frozen_rewritten"));
  if (ours && old->is_visible == is_visible && old->rewrite(cells)) {
    return;
  }
  const MemTable::Below below = MemTable::below_live(old, where);
  // No checkpoint reads a clean string. But a note of its old deadline would need more room.
  const bool is_reusable = old != nullptr && where == Where::clean && !old->has_deadline_note &&
                           below.deadline == never_expires && old->is_visible == is_visible;
  PackedObject::Ptr made = is_reusable && old->rewrite(cells)
                               ? table_.forget(*old)
                               : PackedObject::make(object, cells, below.deadline);
  made->is_visible = is_visible;
  table_.put_packed(std::move(made), below, object, old);
}

// The writer had seen the text on disk, so the new one replaces it, whatever it is.
void PackedWriter::write_blindly(const ObjectKey& object, const RegisterChange& assignment) {
  constexpr CellKind kind = CellKind::string_register;
  encode_changed(kind, {}, assignment);
  StringCells cells;
  cells[index_of(kind)] = cell_;
  const MemTable::Below below{mutant("blind_write_existed") ? Presence::present : Presence::unknown,
                              string_row(kind), std::nullopt};
  table_.put_packed(PackedObject::make(object, cells), below, object, nullptr);
}

bool PackedWriter::change_string(const CellKey& key, const RegisterChange& change) {
  return edit_string(key, [&](std::string_view before) {
    return encode_changed(key.cell.kind(), before, change);
  });
}

bool PackedWriter::assign_string(const CellKey& key, const RegisterChange& assignment) {
  if (assignment.value->bytes.size() > most_packed_bytes) {
    return false;  // too large: do not copy it into the scratch buffer, which would stay that large
  }
  if (change_string(key, assignment)) {
    return true;
  }
  if (!is_cell(key, CellKind::string_register) ||
      !(assignment.saw_all || table_.covers_older_ops(assignment.context)) ||
      !table_.allows_blind_write(key.object)) {
    return false;
  }
  write_blindly(key.object, assignment);
  return true;
}

bool PackedWriter::assign_with_deadline(const Assignment& text, const Assignment& deadline,
                                        const VersionVector& context, bool saw_all) {
  const ObjectKey& object = text.key->object;
  const bool may_fit = is_cell(*text.key, CellKind::string_register) &&
                       is_cell(*deadline.key, CellKind::deadline) &&
                       text.value.bytes.size() <= most_packed_bytes;
  const auto found = may_fit ? object_to_change(object, Form::string) : std::nullopt;
  if (!found) {
    return false;
  }
  StringCells cells = *found != nullptr ? (*found)->cells() : StringCells();
  std::string_view& text_cell = cells[index_of(CellKind::string_register)];
  std::string_view& deadline_cell = cells[index_of(CellKind::deadline)];
  encode_changed(CellKind::string_register, text_cell, {&text.value, context, saw_all});
  text_.swap(cell_);
  encode_changed(CellKind::deadline, deadline_cell, {&deadline.value, context, saw_all});
  text_cell = text_;
  deadline_cell = cell_;
  if (bytes_of_cells(cells) > most_packed_bytes) {
    return false;
  }
  write_string(object, *found, cells, true);
  table_.follow_deadline(object, table_.packed_deadline(cell_));
  return true;
}

bool PackedWriter::add_to_string(const CellKey& key, const TotalPart& part) {
  return edit_string(key, [&](std::string_view before) { return encode_added(before, part); });
}

bool PackedWriter::reset(const CellKey& key, const ObservedTotal& observed, const Dot& reset_dot) {
  return edit_string(
      key, [&](std::string_view before) { return encode_reset(before, observed, reset_dot); });
}

// Increments stay until a reset names them.
bool PackedWriter::kill_string(const ObjectKey& object, const RegisterChange& removal) {
  const ObjectTable::Found found = table_.find(object);
  if (found.packed == nullptr || !found.packed->is_string()) {
    return false;
  }
  const std::uint8_t rows = found.packed->string_rows();
  const bool expires = (rows & string_row(CellKind::deadline)) != 0;
  return (!expires || change_string({object, {CellKind::deadline, {}}}, removal)) &&
         ((rows & string_row(CellKind::string_register)) == 0 ||
          change_string({object, {CellKind::string_register, {}}}, removal));
}

}  // namespace starling::replica
