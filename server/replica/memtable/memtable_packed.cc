// Small clean objects in one piece of memory (packed_object.h): nearly all of a large database.
#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// This process has encoded the cell, so a failure is a bug.
CellValue MemTable::unpacked(CellKind kind, std::string_view cell) const {
  auto value = decode_stored(kind, cell, origins_);
  if (!value) {
    std::abort();
  }
  return std::move(*value);
}

std::optional<std::int64_t> MemTable::packed_deadline(std::string_view cell) const {
  const auto plain = plain_index_time(cell);
  if (plain == never_expires) {
    return std::nullopt;
  }
  return plain && offsets() == nullptr
             ? plain
             : deadline_of(std::get<DottedCell>(unpacked(CellKind::deadline, cell)), offsets());
}

CellValue& MemTable::increments(std::string_view stored) {
  if (stored != increments_.stored) {
    increments_.value = stored.empty() ? empty_cell(CellKind::string_totals)
                                       : unpacked(CellKind::string_totals, stored);
    increments_.stored = stored;
  }
  return increments_.value;
}

// The entry is complete. Its cells are dirty if the packed object was.
ObjectEntry& MemTable::unpack(PackedObject& packed) {
  const Where where = where_is(packed);
  ObjectEntry& entry = objects_.replace(packed);
  last_found_ = {.entry = &entry};
  clean_.push_back(entry);
  entry.loaded = entry.complete = entry.used = true;
  if (where != Where::clean) {
    unpack_dirty(packed, where, entry);
    return entry;
  }
  const PackedObject::Ptr rows = forget(packed);
  if (rows->is_plain) {
    entry.counts = counts(*rows);
  }
  rows->for_each([&](const PackedObject::Row& row) {
    (void)put_clean(entry, {row.kind, row.subkey}, unpacked(row.kind, row.cell));
  });
  return entry;
}

// The cells of the object become dirty. Cells that it had before become empty ones, which delete
// their rows.
void MemTable::unpack_dirty(PackedObject& packed, Where where, ObjectEntry& entry) {
  const Below below = below_live(&packed, where);
  const bool is_visible = packed.is_visible;
  ObjectChanges& object = enter_live(entry, below.existed);
  entry.unlink();
  for (const CellKind kind : string_kinds) {
    const std::string_view cell = packed.cell(kind);
    if (!cell.empty() || (below.stored_rows & string_row(kind)) != 0) {
      edit(entry, make_dirty(entry, {kind, {}}), [&](TableCell& now) {
        static_cast<CellDelta&>(now) =
            CellDelta::whole(cell.empty() ? empty_cell(kind) : unpacked(kind, cell));
      });
    }
  }
  object.stored_deadline.reset();  // the cells were not new, as `make_dirty` has assumed
  if (where == Where::live) {
    live_.let_go(packed);
    PackedObject::Delete()(&packed);
  } else {
    packed.replaced = true;  // the checkpoint job reads it
  }
  live_.note_existence(object, object.existed, presence(is_visible));
}

// A concurrent HEXPIRE may leave the deadline of a field between the cells of a string.
bool MemTable::is_string(const Cells& cells) {
  return !cells.empty() && std::ranges::all_of(cells, [](const Cells::value_type& cell) {
    return string_row(cell.first.kind()) != 0 && cell.first.subkey().empty();
  });
}

bool MemTable::pack(ObjectEntry& entry) {
  constexpr std::size_t most_cells = 128;
  if (!entry.complete || entry.has_changes() || entry.cells.empty() ||
      entry.cells.size() > most_cells || entry.bytes > 4 * PackedObject::most_row_bytes) {
    return false;
  }
  const bool string = is_string(entry.cells);
  std::array<std::string, string_kinds.size()> cells;
  std::string rows;
  rows.reserve(entry.bytes);
  std::string& stored = changed_cell_;
  for (const auto& [name, cell] : entry.cells) {
    const auto* dotted = std::get_if<DottedCell>(&cell.value());
    if (is_empty(cell.value()) ||
        (mutant("pack_drops_siblings") && dotted != nullptr && dotted->siblings().size() > 1)) {
      continue;
    }
    stored.clear();
    append_stored(stored, name.kind(), cell.value(), origins_);
    if (string) {
      cells[index_of(name.kind())] = stored;
    } else {
      PackedObject::put_row(rows, {name.kind(), name.subkey(), stored});
    }
    if (std::max(rows.size(), stored.size()) >
        (string ? most_packed_bytes : PackedObject::most_row_bytes)) {
      return false;
    }
  }
  const bool plain = !string && is_plain(entry.cells, rows.size());
  auto packed = string  ? PackedObject::make(entry.key, StringCells{cells[0], cells[1], cells[2]})
                : plain ? PackedObject::make(entry.key, rows)
                        : PackedObject::compress(entry.key, rows);
  packed->is_plain = plain;
  packed->is_visible = entry.shown > 0;
  packed->used = entry.used;
  cell_bytes_ -= entry.bytes;
  if (last_found_.entry == &entry) {
    last_found_ = {};
  }
  keep_clean(objects_.replace(entry, std::move(packed)));
  return true;
}

void MemTable::keep_clean(PackedObject& packed) {
  packed_.push_back(packed);
  packed_bytes_ += packed.bytes();
}

// Takes a clean object out of its list, and gives it to the caller. Requires that the object table
// does not have it any more.
PackedObject::Ptr MemTable::forget(PackedObject& clean) {
  if (clean.mark != 0) {
    written_.let_go(clean);
  } else {
    clean.unlink();
    packed_bytes_ -= clean.bytes();
  }
  if (last_found_.packed == &clean) {
    last_found_ = {};
  }
  return PackedObject::Ptr(&clean);
}

bool MemTable::evict_packed(bool spare) {
  PackedObject& packed = packed_.front();
  if (packed.used && spare) {
    packed.used = false;
    packed.unlink();
    packed_.push_back(packed);
    return false;
  }
  drop_clean(packed);
  return true;
}

void MemTable::drop_clean(PackedObject& packed) {
  (void)objects_.take(packed).release();
  (void)forget(packed);
}

}  // namespace starling::replica
