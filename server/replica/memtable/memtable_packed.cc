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

bool MemTable::pack(ObjectEntry& entry) {
  if (!entry.complete || entry.has_changes() || entry.cells.empty() ||
      entry.cells.size() > most_packed_cells(limits_.whole_object_rows) ||
      entry.bytes > most_bytes_to_pack) {
    return false;
  }
  auto packed = pack_cells(entry.key, entry.cells, origins_);
  if (packed == nullptr) {
    return false;
  }
  packed->is_visible = entry.shown > 0;
  packed->used = entry.used;
  cell_bytes_ -= entry.bytes;
  if (last_found_.entry == &entry) {
    last_found_ = {};
  }
  keep_clean(objects_.replace(entry, std::move(packed)));
  return true;
}

// The copy lies in the heap of the main thread, which can reuse its memory after the next write.
bool MemTable::preload(const PackedObject& stored, std::uint64_t keys) {
  const ObjectKey object = stored.object();
  const auto [entry, packed] = find(object);
  if (packed != nullptr || (entry != nullptr && entry->loaded) ||
      (has_range_tombstone(object) && !mutant("preload_under_tombstone"))) {
    return false;
  }
  if (entry == nullptr) {
    // A corrupt count must not take all memory.
    objects_.reserve_at(hash_of(object), std::min(keys, limits_.memory_bytes / 32));
    keep_clean(objects_.add(stored.clean_copy(), hash_of(object)));
    return true;
  }
  // Replay and peers write without a read, and their partial cells would leave with the checkpoint.
  StoredCells cells;
  stored.for_each([&](const PackedObject::Row& row) {
    cells.emplace_back(CellName(row.kind, row.subkey), unpacked(row.kind, row.cell));
  });
  join_stored(*entry, std::move(cells));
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
