// Small clean objects in one piece of memory (packed_object.h): nearly all of a large database.
#include <algorithm>
#include <string>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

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
  if (where == Where::clean || packed.is_plain) {
    packed.for_each([&](const PackedObject::Row& row) {
      if (where == Where::clean || row.change == PackedObject::Change::none) {
        (void)put_clean(entry, {row.kind, row.subkey}, unpacked(row.kind, row.cell));
      }
    });
  }
  if (where != Where::clean) {
    unpack_dirty(packed, where, entry);  // second, because a dirty cell notes its clean twin
  }
  if (packed.is_plain) {
    entry.counts = packed.counts();
    mark_all_counted(entry);
  }
  retire(packed, where);
  return entry;
}

// The dirty rows become dirty cells of the live generation, also those that a checkpoint is
// writing. So nothing has to be put back if that checkpoint fails.
void MemTable::unpack_dirty(const PackedObject& packed, Where where, ObjectEntry& entry) {
  const Below below = below_live(&packed, where);
  ObjectChanges& object = enter_live(entry, below.existed);
  object.follows_packed_rows = below.stored_rows != 0;
  CleanEntries::remove(entry);
  packed.for_each_dirty([&](const PackedObject::Row& row) {
    edit(entry, make_dirty(entry, {row.kind, row.subkey}), [&](TableCell& cell) {
      static_cast<CellDelta&>(cell) =
          CellDelta::whole(row.cell.empty() ? empty_cell(row.kind) : unpacked(row.kind, row.cell));
      const bool is_new = where == Where::live && row.change == PackedObject::Change::added;
      if (!is_new && !mutant("unpacked_as_new")) {
        cell.was = Presence::unknown;
        cell.is_new = false;
      }
    });
  });
  object.stored_deadline.reset();  // `make_dirty` has taken the cell for a new one
  live_.note_existence(object, object.existed, presence(packed.is_visible));
}

bool MemTable::may_follow_frozen_rows(const ObjectEntry& entry) const {
  const ObjectChanges* const live = live_.object(&entry);
  return freezing() && live != nullptr && live->follows_packed_rows;
}

// A concurrent HEXPIRE may leave the deadline of a field between the cells of a string.
bool MemTable::is_string(const Cells& cells) {
  return !cells.empty() && std::ranges::all_of(cells, [](const Cells::value_type& cell) {
    return string_row(cell.first.kind()) != 0 && cell.first.subkey().empty();
  });
}

// Without tombstones each cell has a visible value, so rows can be counted without being decoded.
bool MemTable::is_plain(const Cells& cells) const {
  return cells.size() <= limits_.plain_cells() &&
         std::ranges::all_of(cells, [](const Cells::value_type& cell) {
           const auto* totals = std::get_if<OriginTotals>(&cell.second.value());
           return is_plain_cell(cell.first) && (totals == nullptr || !totals->has_tombstones());
         });
}

bool MemTable::pack(ObjectEntry& entry) {
  // An object that is too large to be loaded as a whole is packed page by page instead.
  const std::size_t most_cells = std::min<std::size_t>(128, limits_.whole_object_rows);
  if (!entry.complete || entry.has_changes() || entry.cells.empty() ||
      entry.cells.size() > most_cells || entry.bytes > 4 * PackedObject::most_row_bytes) {
    return false;
  }
  const bool string = is_string(entry.cells);
  std::array<std::string, string_kinds.size()> cells;
  std::string rows;
  rows.reserve(entry.bytes);
  std::string stored;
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
  const bool plain = !string && is_plain(entry.cells) && rows.size() <= most_plain_bytes;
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

// Takes a clean object out of its list, and gives it to the caller. The object table must not have
// it any more, unless the caller gives it back with `put_packed`.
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
