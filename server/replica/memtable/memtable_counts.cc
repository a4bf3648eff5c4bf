// The number of elements, fields and members of an object, without a walk (R4.1). It is known of
// every object that was loaded or counted once, and follows all changes.
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

StoreResult<Counts> MemTable::counts(const ObjectKey& object) {
  const auto [entry, packed] = find(object);
  if (packed != nullptr && packed->is_read_in_place()) {
    return packed->counts();
  }
  const auto loaded = entry != nullptr ? load(*entry) : load(object);
  if (!loaded) {
    return std::unexpected(loaded.error());
  }
  if (const auto known = know_counts(**loaded); !known) {
    return std::unexpected(known.error());
  }
  return *(*loaded)->counts;
}

void MemTable::keep_counts(const ObjectKey& object) {
  ObjectEntry* const entry = this->entry(object);
  if (entry != nullptr && entry->counts && has_uncounted(*entry) && !has_range_tombstone(object)) {
    (void)count_anew(*entry);  // the command that needs the counts meets an error again
  }
}

StoreResult<void> MemTable::count_anew(ObjectEntry& entry) {
  if (entry.counts && has_uncounted(entry)) {
    if (auto counted = count_rest(entry); !counted) {
      return std::unexpected(counted.error());
    }
  }
  if (!entry.counts && !entry.complete && !has_range_tombstone(entry.key) &&
      !may_follow_frozen_rows(entry)) {
    auto stored = stored_counts(entry);
    if (!stored) {
      return std::unexpected(stored.error());
    }
    entry.counts = *stored;
    all_counted(entry);
  }
  if (!entry.counts) {
    const auto walked = walk_counts(entry);
    if (!walked) {
      return std::unexpected(walked.error());
    }
    entry.counts = *walked;
    all_counted(entry);
  }
  return {};
}

bool MemTable::has_range_tombstone(const ObjectKey& object) const {
  return tombstones_.cover(object) || (frozen_ != nullptr && frozen_->tombstones.cover(object));
}

Presence MemTable::presence_in(ObjectEntry& entry, const CellName& name) {
  const bool may_be_here = !entry.cells.ends_before(name.kind());
  const auto cell = may_be_here ? entry.cells.find(name) : entry.cells.end();
  if (cell != entry.cells.end()) {
    return presence_of(cell->second);
  }
  return entry.has_all(name.kind()) ? Presence::absent : Presence::unknown;
}

// Nearly no field or member has increments, and the counts tell that of cells that are on disk.
Presence MemTable::presence_of_twin(ObjectEntry& entry, const CellName& name) {
  if (!has_twin(name.kind())) {
    return Presence::absent;
  }
  const Presence here = presence_in(entry, twin_of(name));
  if (here != Presence::unknown || is_totals(name.kind()) || !entry.counts) {
    return here;
  }
  // Partial totals in memory may not be counted yet.
  if (has_uncounted(entry) && entry.cells.find(twin_of(name)) != entry.cells.end()) {
    return Presence::unknown;
  }
  return entry.counts->totals_beside(name.kind()) == 0 ? Presence::absent : Presence::unknown;
}

Presence MemTable::counted_twin(ObjectEntry& entry, const Cells::value_type& cell) const {
  const CellKind kind = cell.first.kind();
  if (!has_twin(kind) || (!is_totals(kind) && entry.counts->totals_beside(kind) == 0)) {
    return Presence::absent;
  }
  const ObjectChanges* const live = live_.object(&entry);
  for (const ObjectChanges* const changes : entry.changes) {
    if (changes != nullptr && changes != live && changes->has_uncounted()) {
      return Presence::unknown;  // the twin may be among them
    }
  }
  if (const auto twin = entry.cells.find(twin_of(cell.first)); twin != entry.cells.end()) {
    const TableCell& other = twin->second;
    if (!live_.has(other) || other.index < live->counted) {
      return presence_of(other);
    }
    if (other.was != Presence::unknown) {
      return other.was;
    }
  } else if (entry.has_all(twin_of(kind))) {
    return Presence::absent;
  }
  // No change of the twin was counted since this cell became dirty, unless by a range tombstone.
  return has_range_tombstone(entry.key) ? Presence::unknown : cell.second.twin_was;
}

// An entry of another node changes cells of a large object that are not in memory. Whether they had
// a value, only the disk knows, and the strand does not wait for it (R4.2). Such cells are counted
// later, in the order in which they became dirty: a command that needs the counts reads the base of
// each once.
void MemTable::count_change(ObjectEntry& entry, const Cells::value_type& cell, Presence before) {
  if (!entry.counts) {
    return;
  }
  const auto& [name, change] = cell;
  ObjectChanges& live = *live_.object(&entry);
  if (change.index > live.counted) {
    return;
  }
  const Presence twin = counted_twin(entry, cell);
  if (change.index == live.counted) {
    if (is_element(name.kind()) && (change.was == Presence::unknown || twin == Presence::unknown)) {
      return;
    }
    ++live.counted;
    before = change.was;
  }
  count_known_change(entry, name.kind(), before, presence_of(change), twin);
}

void MemTable::count_known_change(ObjectEntry& entry, CellKind kind, Presence before, Presence now,
                                  Presence twin) {
  if (!is_element(kind) || (before == now && now != Presence::unknown)) {
    return;
  }
  if (const auto change = Item::of_half(kind, before, now, twin).change()) {
    *entry.counts += *change;
  } else {
    entry.counts.reset();
  }
}

void MemTable::all_counted(ObjectEntry& entry) {
  for (ObjectChanges* const changes : entry.changes) {
    if (changes != nullptr) {
      changes->counted = changes->cells.size();
    }
  }
}

// Reads a cell from the disk, and does not apply the range tombstones in memory.
StoreResult<CellValue> MemTable::stored_cell(RowLookups& rows, const ObjectKey& object,
                                             const CellName& name) const {
  const auto bytes = rows.get(name);
  if (!bytes) {
    return std::unexpected(bytes.error());
  }
  return *bytes ? decode(object, name.kind(), **bytes) : empty_cell(name.kind());
}

// The rows on disk may already include the cells that a checkpoint has written, and a range
// tombstone changes the base of many cells. Then all is counted anew.
StoreResult<void> MemTable::count_rest(ObjectEntry& entry) {
  const auto snapshot = rows();
  const bool has_other_base = has_range_tombstone(entry.key) ||
                              (frozen_ != nullptr && snapshot->position() == frozen_->position);
  RowLookups lookups(*snapshot, entry.key, &row_cache_);  // unused if there is another base
  for (ObjectChanges* const changes : entry.changes) {
    if (changes == nullptr || !entry.counts) {
      continue;
    }
    if ((has_other_base || changes == written_.object(&entry)) && !mutant("counted_twice")) {
      entry.counts.reset();
    } else if (auto counted = count_rest(entry, *changes, lookups); !counted) {
      return counted;
    }
  }
  return {};
}

StoreResult<void> MemTable::count_rest(ObjectEntry& entry, ObjectChanges& changes,
                                       RowLookups& rows) {
  const bool is_live = changes.mark() == live_.mark();
  for (; changes.has_uncounted(); ++changes.counted) {
    Cells::value_type& cell = *changes.cells[changes.counted];
    const auto& [name, change] = cell;
    if (!is_element(name.kind())) {
      continue;
    }
    Presence was = change.was;
    Presence now = presence_of(change);
    if (was == Presence::unknown || now == Presence::unknown) {
      if (is_live && change.is_copy) {  // its base is a cell that a checkpoint writes
        entry.counts.reset();
        return {};
      }
      auto below = stored_cell(rows, entry.key, name);
      if (!below) {
        return std::unexpected(below.error());
      }
      was = presence_of(*below);
      CellDelta joined = change;
      joined.join_onto(CellDelta::whole(std::move(*below)));
      now = presence_of(joined);
      if (is_live) {
        cell.second.was = was;
        edit(entry, cell,
             [&](TableCell& whole) { static_cast<CellDelta&>(whole) = std::move(joined); });
      }
    }
    StoreResult<Presence> twin = counted_twin(entry, cell);
    if (*twin == Presence::unknown && is_live) {
      twin = read_twin(entry, cell, rows);
    }
    if (!twin) {
      return std::unexpected(twin.error());
    }
    count_known_change(entry, name.kind(), was, now, *twin);
    if (!entry.counts) {
      return {};
    }
  }
  return {};
}

// The other half of a live cell on disk; `unknown` if the counts have a newer version.
// Requires that no range tombstone covers the object.
StoreResult<Presence> MemTable::read_twin(ObjectEntry& entry, Cells::value_type& cell,
                                          RowLookups& rows) {
  const CellName name = twin_of(cell.first);
  const auto twin = entry.cells.find(name);
  if (twin != entry.cells.end()) {
    const TableCell& other = twin->second;
    const bool counts_as_stored = live_.has(other) && other.index > cell.second.index &&
                                  !other.is_copy && other.was == Presence::unknown;
    if (!counts_as_stored) {
      return Presence::unknown;
    }
  }
  const auto stored = stored_cell(rows, entry.key, name);
  if (!stored) {
    return std::unexpected(stored.error());
  }
  cell.second.twin_was = presence_of(*stored);
  return presence_of(*stored);
}

// The stored counts at W plus the changes since. nullopt: the stored rows have another version.
StoreResult<std::optional<Counts>> MemTable::stored_counts(ObjectEntry& entry) {
  const ObjectKey& object = entry.key;
  const auto snapshot = rows();
  const auto version = snapshot->get(derived_version_key());
  if (!version) {
    return std::unexpected(version.error());
  }
  if (*version != derived_version) {
    return std::nullopt;
  }
  const auto row = snapshot->get(counts_key(encode_object_prefix(only_group, object)));
  if (!row) {
    return std::unexpected(row.error());
  }
  std::optional<Counts> counts = *row ? decode_counts(**row) : Counts{};
  RowLookups lookups(*snapshot, object, nullptr);
  const auto stored = [&](const CellName& name) { return stored_cell(lookups, object, name); };
  // The checkpoint may be ingested before the strand is told. Then the row already includes the
  // frozen changes.
  const bool in_row = frozen_ != nullptr && snapshot->position() == frozen_->position;
  const ObjectChanges* const frozen = in_row ? nullptr : this->frozen(&entry);
  const SortedCells below = frozen != nullptr ? SortedCells(*frozen) : SortedCells();
  const auto add = [&](const SortedCells& cells, const ReadBase& base) -> StoreResult<void> {
    const auto change = change_of(cells, base);
    if (!change) {
      return std::unexpected(change.error());
    }
    *counts += *change;
    return {};
  };
  if (counts && frozen != nullptr) {
    if (auto added = add(below, stored); !added) {
      return std::unexpected(added.error());
    }
  }
  if (ObjectChanges* const live = live_.object(&entry); counts && live != nullptr) {
    const auto before_live = [&](const CellName& name) -> StoreResult<CellValue> {
      auto base = stored(name);
      if (!base) {
        return base;
      }
      const TableCell* const newer = below.find(name);
      CellDelta joined(name.kind());
      if (newer != nullptr) {
        joined = *newer;
      }
      joined.join_onto(CellDelta::whole(std::move(*base)));
      // It is read once.
      if (const auto cell = entry.cells.find(name);
          cell != entry.cells.end() && live_.has(cell->second)) {
        cell->second.was = presence_of(joined);
        join(entry, cell, joined.value());
      }
      if (const auto twin =
              has_twin(name.kind()) ? entry.cells.find(twin_of(name)) : entry.cells.end();
          twin != entry.cells.end() && live_.has(twin->second)) {
        twin->second.twin_was = presence_of(joined);
      }
      return joined.value();
    };
    if (auto added = add(SortedCells(*live), before_live); !added) {
      return std::unexpected(added.error());
    }
  }
  return counts;
}

StoreResult<Counts> MemTable::walk_counts(ObjectEntry& entry) {
  Counts counts;
  if (entry.complete) {
    for (const auto& [name, cell] : entry.cells) {
      if (is_present(cell.value())) {
        count_present(name.kind(), counts,
                      [&] { return presence_in(entry, twin_of(name)) == Presence::present; });
      }
    }
    return counts;
  }
  StoreResult<void> fields_read;
  const auto walked = walk(entry.key, CellName::first_at(CellKind::set_element), CellKind{0xFF},
                           [&](const CellName& name, const CellValue& value) {
                             if (is_present(value)) {
                               count_present(name.kind(), counts, [&] {
                                 const auto read = this->read(entry, twin_of(name));
                                 if (!read) {
                                   fields_read = std::unexpected(read.error());
                                 }
                                 return read && is_present(**read);
                               });
                             }
                             return fields_read ? Walk::on : Walk::stop;
                           });
  if (!walked || !fields_read) {
    return std::unexpected(!walked ? walked.error() : fields_read.error());
  }
  return counts;
}

}  // namespace starling::replica
