// Changes of plain collections: small sets, hashes, sorted sets and lists without counter
// tombstones and deadlines of fields. They stay packed, because separate cells take five times the
// memory (decision 0046). Each changed row has a mark, so that a checkpoint writes no other. After
// `HSET user visits 2` and `HDEL user city`:
//
//   header  hash    ...
//   field   name    Ada
//   field   visits  2     written
//   field   city          written
#include <algorithm>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

using RowChange = PackedObject::Change;

// Copies the rows of a collection for its first change in a generation. While its checkpoint runs,
// the changed rows stay marked, because that checkpoint may fail.
void append_for_new_generation(std::string& rows, const PackedObject& collection, bool is_frozen) {
  for (ByteReader in(collection.rows()); !in.at_end();) {
    auto row = PackedObject::read_row(in);
    const bool stays_marked =
        is_frozen && row.change != RowChange::none && !mutant("frozen_marks_cleared");
    row.change = stays_marked ? RowChange::written : RowChange::none;
    if (stays_marked || !row.cell.empty()) {
      PackedObject::put_row(rows, row);
    }
  }
}

// The place of a cell among the rows of a collection.
struct RowPlace {
  std::size_t begin = 0;
  std::size_t size = 0;  // 0: the cell has no row
  std::string_view cell;
  bool may_be_stored = false;
  std::size_t other_rows = 0;
  bool has_other_elements = false;
};

// The offset of the first row whose name is greater.
std::size_t upper_bound(std::string_view rows, const CellName& name) {
  for (ByteReader in(rows); !in.at_end();) {
    const std::size_t begin = rows.size() - in.remaining();
    const auto row = PackedObject::read_row(in);
    const std::uint32_t place =
        row.kind == name.kind() && has_place(row.kind) ? hash_key(row.subkey) : 0;
    if (std::tuple(row.kind, place, row.subkey) >
        std::tuple(name.kind(), name.place(), name.subkey())) {
      return begin;
    }
  }
  return rows.size();
}

RowPlace find_row(std::string_view rows, const CellName& name) {
  RowPlace place;
  for (ByteReader in(rows); !in.at_end();) {
    const std::size_t begin = rows.size() - in.remaining();
    const auto row = PackedObject::read_row(in);
    if (row.kind == name.kind() && row.subkey == name.subkey()) {
      place.begin = begin;
      place.size = rows.size() - in.remaining() - begin;
      place.cell = row.cell;
      place.may_be_stored = row.change != RowChange::added;
    } else {
      ++place.other_rows;
      place.has_other_elements |= is_element(row.kind) && !row.cell.empty();
    }
  }
  if (place.size == 0) {
    place.begin = upper_bound(rows, name);
  }
  return place;
}

// A removed cell keeps its row if the checkpoint has to delete one on disk.
void encode_changed_row(std::string& row, const CellName& name, std::string_view cell,
                        bool may_be_stored) {
  row.clear();
  if (!cell.empty() || (may_be_stored && !mutant("removed_row_unmarked"))) {
    PackedObject::put_row(row, {name.kind(), name.subkey(), cell,
                                may_be_stored ? RowChange::written : RowChange::added});
  }
}

}  // namespace

bool PackedWriter::may_be_plain(const CellName& name, const Sibling* value) {
  return name.subkey().size() <= most_plain_bytes && is_plain_cell(name) &&
         (value == nullptr || value->bytes.size() <= most_plain_bytes);
}

std::optional<PackedWriter::Edit> PackedWriter::begin_edit(const ObjectKey& object) {
  const auto found = object_to_change(object, Form::collection);
  if (!found) {
    return std::nullopt;
  }
  PackedObject* const old = *found;
  const Where where = old != nullptr ? table_.where_is(*old) : Where::clean;
  rows_.assign(where == Where::live ? old->rows() : std::string_view());
  if (old != nullptr && where != Where::live) {
    append_for_new_generation(rows_, *old, where == Where::frozen);
  }
  return Edit{.old = old,
              .has_new_counts =
                  where != Where::clean && old->has_new_counts && !mutant("new_counts_forgotten")};
}

template <typename Encode>
bool PackedWriter::edit_row(Edit& edit, const CellKey& key, const Encode& encode) {
  const RowPlace place = find_row(rows_, key.cell);
  encode(place.cell);
  if (cell_ == place.cell) {
    return true;
  }
  encode_changed_row(row_, key.cell, cell_, place.may_be_stored);
  if (place.other_rows >= table_.limits_.plain_cells() ||
      rows_.size() - place.size + row_.size() > most_plain_bytes) {
    return false;
  }
  const bool counts = is_element(key.cell.kind());
  edit.has_changed = true;
  edit.is_visible = place.has_other_elements || (counts && !cell_.empty());
  edit.has_new_counts |= counts && cell_.empty() != place.cell.empty();
  rows_.replace(place.begin, place.size, row_);
  follow_cell(key);
  return true;
}

bool PackedWriter::change_row(Edit& edit, const CellKey& key, const RegisterChange& change) {
  return edit_row(edit, key, [&](std::string_view before) {
    return encode_changed(key.cell.kind(), before, change);
  });
}

void PackedWriter::finish_edit(const Edit& edit, const ObjectKey& object) {
  if (edit.has_changed) {
    write_collection(object, edit.old, edit.is_visible).has_new_counts = edit.has_new_counts;
  }
}

template <typename Encode>
bool PackedWriter::edit_collection(const CellKey& key, const Encode& encode) {
  auto edit = begin_edit(key.object);
  if (!edit || !edit_row(*edit, key, encode)) {
    return false;
  }
  finish_edit(*edit, key.object);
  follow_score(key);
  return true;
}

void PackedWriter::follow_cell(const CellKey& key) {
  if (key.cell.kind() == CellKind::deadline) {
    table_.follow_deadline(key.object, table_.packed_deadline(cell_));
  } else if (key.cell.kind() == CellKind::list_element) {
    table_.positions_.note_change(key, presence(!cell_.empty()));
  }
}

void PackedWriter::follow_score(const CellKey& key) {
  if (object_type(key.cell.kind()) == ObjectType::sorted_set) {
    table_.scores_.note_change(key);
  }
}

PackedObject& PackedWriter::write_collection(const ObjectKey& object, PackedObject* old,
                                             bool is_visible) {
  const Where where = old != nullptr ? table_.where_is(*old) : Where::clean;
  if (where == Where::live && old->is_visible == is_visible && old->rewrite(rows_)) {
    return *old;
  }
  if (old == nullptr || !old->is_visible || !table_.stored_.is_complete()) {
    table_.stored_.add_beyond_text(table_.hash_of(object));
  }
  const MemTable::Below below = MemTable::below_live(old, where);
  PackedObject::Ptr made = PackedObject::make(object, rows_, below.deadline);
  PackedObject& collection = *made;
  collection.is_plain = true;
  collection.is_visible = is_visible;
  table_.put_packed(std::move(made), below, object, old);
  return collection;
}

// A removal from any other object need not pack it first.
bool PackedWriter::change_collection(const CellKey& key, const RegisterChange& change) {
  return may_be_plain(key.cell, change.value) &&
         (change.value != nullptr || table_.find(key.object).packed != nullptr) &&
         edit_collection(key, [&](std::string_view before) {
           return encode_changed(key.cell.kind(), before, change);
         });
}

std::size_t PackedWriter::assign_to_collection(std::span<const Assignment> assignments,
                                               const VersionVector& context, bool saw_all) {
  const auto& [object, first] = *assignments.front().key;
  auto edit = may_be_plain(first) ? begin_edit(object) : std::nullopt;
  if (!edit) {
    return 0;
  }
  const auto misfit = std::ranges::find_if_not(assignments, [&](const Assignment& one) {
    return may_be_plain(one.key->cell, &one.value) &&
           change_row(*edit, *one.key, {&one.value, context, saw_all});
  });
  finish_edit(*edit, object);
  const std::span<const Assignment> done(assignments.begin(), misfit);
  for (const Assignment& one : done) {
    follow_score(*one.key);
  }
  return done.size();
}

bool PackedWriter::add_to_collection(const CellKey& key, const TotalPart& part) {
  return may_be_plain(key.cell) &&
         edit_collection(key, [&](std::string_view before) { return encode_added(before, part); });
}

// A removal makes no row longer, so the collection stays packed. Increments would get tombstones.
bool PackedWriter::kill_collection(const ObjectKey& object, const RegisterChange& removal) {
  const PackedObject* const collection = table_.find(object).packed;
  if (collection == nullptr || !collection->is_plain || collection->has_increments()) {
    return false;
  }
  SmallVector<CellName, most_plain_cells> names;
  collection->for_each(
      [&](const PackedObject::Row& row) { names.emplace_back(row.kind, row.subkey); });
  Edit edit = *begin_edit(object);
  CellKey key{object, {}};
  const bool is_done = std::ranges::all_of(names, [&](CellName& name) {
    key.cell = std::move(name);
    return change_row(edit, key, removal);
  });
  finish_edit(edit, object);
  return is_done;
}

}  // namespace starling::replica
