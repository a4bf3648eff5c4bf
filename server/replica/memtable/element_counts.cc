#include "server/replica/memtable/element_counts.h"

#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/memtable/stored_object.h"

namespace starling::replica {

Presence presence_in(ObjectEntry& entry, const CellName& name) {
  const bool may_be_here = !entry.cells.ends_before(name.kind());
  const auto cell = may_be_here ? entry.cells.find(name) : entry.cells.end();
  if (cell != entry.cells.end()) {
    return presence_of(cell->second);
  }
  return entry.has_all(name.kind()) || entry.is_warm(name) ? Presence::absent : Presence::unknown;
}

// Nearly no field or member has increments, and the counts tell that of cells that are on disk.
Presence presence_of_twin(ObjectEntry& entry, const CellName& name) {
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

void mark_all_counted(ObjectEntry& entry) {
  for (ObjectChanges* const changes : entry.changes) {
    if (changes != nullptr) {
      changes->counted = changes->cells.size();
    }
  }
}

StoreResult<void> ElementCounts::count_anew(ObjectEntry& entry) {
  return table_.backfills_.run(entry.key, Backfill::Kind::counts, nullptr,
                               [this](BackfillStep& step) {
                                 ObjectEntry* const found = table_.entry(step.object);
                                 return found != nullptr ? count_some(*found, step) : true;
                               });
}

// Tries the cheapest source first: the counts in memory, then their row, then all cells.
StoreResult<bool> ElementCounts::count_some(ObjectEntry& entry, BackfillStep& step) {
  std::size_t due = 0;
  for (const ObjectChanges* const changes : entry.changes) {
    if (changes != nullptr && (!entry.counts || changes->has_uncounted())) {
      due += changes->cells.size() - (entry.counts ? changes->counted : 0);
    }
  }
  table_.warmups_.begin_if_cheaper(entry, 0, due);
  // A peer may write faster than its cells can be looked up. The warm-up counts them, too.
  if (step.may_take_ticks && due > table_.limits_.backfill_cells && entry.warmup != nullptr &&
      entry.warmup->has_begun && !table_.warmups_.advance(entry, step)) {
    return false;
  }
  if (entry.counts && has_uncounted(entry)) {
    if (auto counted = count_rest(entry, step); !counted) {
      return std::unexpected(counted.error());
    }
  }
  if (!entry.counts && has_stored_counts(entry)) {
    if (auto counted = count_from_row(entry); !counted) {
      return std::unexpected(counted.error());
    }
  }
  if (!entry.counts) {
    const auto walked = walk_counts(entry);
    if (!walked) {
      return std::unexpected(walked.error());
    }
    entry.counts = *walked;
    mark_all_counted(entry);
  }
  return !has_uncounted(entry);
}

bool ElementCounts::has_stored_counts(const ObjectEntry& entry) const {
  return !entry.complete && !table_.has_range_tombstone(entry.key) &&
         !table_.may_follow_frozen_rows(entry);
}

// Leaves many changes to `count_rest`, which works in steps.
StoreResult<void> ElementCounts::count_from_row(ObjectEntry& entry) {
  std::size_t cells = 0;
  bool in_steps = true;
  for (const ObjectChanges* const changes : {table_.frozen(&entry), table_.live_.object(&entry)}) {
    if (changes != nullptr) {
      cells += changes->cells.size();
      in_steps = in_steps && !changes->needs_whole_count;
    }
  }
  in_steps = in_steps && cells > table_.limits_.backfill_cells;
  const auto stored = stored_counts(entry, in_steps);
  if (!stored) {
    return std::unexpected(stored.error());
  }
  entry.counts = *stored;
  if (!in_steps || mutant("recount_skips_changes")) {
    mark_all_counted(entry);
  }
  return {};
}

Presence ElementCounts::counted_twin(ObjectEntry& entry, const Cells::value_type& cell) const {
  const CellKind kind = cell.first.kind();
  if (!has_twin(kind) || (!is_totals(kind) && entry.counts->totals_beside(kind) == 0)) {
    return Presence::absent;
  }
  const ObjectChanges* const live = table_.live_.object(&entry);
  for (const ObjectChanges* const changes : entry.changes) {
    if (changes != nullptr && changes != live && changes->has_uncounted()) {
      return Presence::unknown;  // the twin may be among them
    }
  }
  if (const auto twin = entry.cells.find(twin_of(cell.first)); twin != entry.cells.end()) {
    const TableCell& other = twin->second;
    if (!table_.live_.has(other) || other.index < live->counted) {
      return presence_of(other);
    }
    // After a recount the twin may have changed first, although it is counted later.
    if (other.was != Presence::unknown || cell.second.index >= live->counted) {
      return other.was;
    }
  } else if (entry.has_all(twin_of(kind))) {
    return Presence::absent;
  }
  // No change of the twin was counted since this cell became dirty, unless by a range tombstone.
  return table_.has_range_tombstone(entry.key) ? Presence::unknown : cell.second.twin_was;
}

// An entry of another node changes cells of a large object that are not in memory. Whether they had
// a value, only the disk knows, and the main thread does not wait for it (R4.2). Such cells are
// counted later, in the order in which they became dirty: a command that needs the counts reads the
// base of each once.
void ElementCounts::note_change(ObjectEntry& entry, const Cells::value_type& cell,
                                Presence before) {
  if (!entry.counts) {
    return;
  }
  const auto& [name, change] = cell;
  ObjectChanges& live = *table_.live_.object(&entry);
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

void ElementCounts::note_removal(ObjectEntry& entry, const Cells::value_type& cell) const {
  if (entry.counts) {
    count_known_change(entry, cell.first.kind(), Presence::present, Presence::absent,
                       counted_twin(entry, cell));
  }
}

void ElementCounts::count_known_change(ObjectEntry& entry, CellKind kind, Presence before,
                                       Presence now, Presence twin) {
  if (!is_element(kind) || (before == now && now != Presence::unknown)) {
    return;
  }
  if (const auto change = Item::of_half(kind, before, now, twin).change()) {
    *entry.counts += *change;
  } else {
    entry.counts.reset();
  }
}

// Reads a cell from the disk, and does not apply the range tombstones in memory.
StoreResult<CellValue> ElementCounts::stored_cell(RowLookups& rows, const ObjectKey& object,
                                                  const CellName& name) const {
  const auto bytes = rows.get(name);
  if (!bytes) {
    return std::unexpected(bytes.error());
  }
  return *bytes ? table_.decode(object, name.kind(), **bytes) : empty_cell(name.kind());
}

// The rows on disk may already include the cells that a checkpoint has written, and a range
// tombstone changes the base of many cells. Then all is counted anew.
StoreResult<void> ElementCounts::count_rest(ObjectEntry& entry, BackfillStep& step) {
  const auto snapshot = table_.rows();
  const bool has_frozen =
      table_.frozen_ != nullptr && snapshot->position() == table_.frozen_->position;
  RowLookups lookups(*snapshot, entry.key, has_frozen ? nullptr : &table_.row_cache_);
  for (ObjectChanges* const changes :
       {table_.written_.object(&entry), table_.frozen(&entry), table_.live_.object(&entry)}) {
    if (changes == nullptr || !changes->has_uncounted()) {
      continue;
    }
    const bool is_stored =
        changes->mark() != table_.live_.mark() && (has_frozen || table_.frozen_ == nullptr);
    if ((is_stored || table_.has_range_tombstone(entry.key)) && !mutant("counted_twice")) {
      entry.counts.reset();
    }
    for (; entry.counts && changes->has_uncounted() && step.cells > 0; --step.cells) {
      if (auto counted = count_next(entry, *changes, lookups, table_.freezing() && !has_frozen);
          !counted) {
        return counted;
      }
      ++changes->counted;
      changes->needs_whole_count = changes->needs_whole_count || !entry.counts;
    }
  }
  return {};
}

// Counts the first change that is not counted yet, or gives up and forgets the counts.
StoreResult<void> ElementCounts::count_next(ObjectEntry& entry, ObjectChanges& changes,
                                            RowLookups& rows, bool disk_lacks_frozen) {
  const bool is_live = changes.mark() == table_.live_.mark();
  Cells::value_type& cell = *changes.cells[changes.counted];
  const auto& [name, change] = cell;
  if (!is_element(name.kind())) {
    return {};
  }
  Presence was = change.was;
  Presence now = presence_of(change);
  if (was == Presence::unknown || now == Presence::unknown) {
    if (is_live && change.is_copy && disk_lacks_frozen) {  // a checkpoint is writing its base
      entry.counts.reset();
      return {};
    }
    table_.backfills_.note_lookup();
    table_.warmups_.begin_if_cheaper(entry, 1);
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
      table_.edit(entry, cell,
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
  return {};
}

// The other half of a live cell on disk; `unknown` if the counts have a newer version.
// Requires that no range tombstone covers the object.
StoreResult<Presence> ElementCounts::read_twin(ObjectEntry& entry, Cells::value_type& cell,
                                               RowLookups& rows) {
  const CellName name = twin_of(cell.first);
  const auto twin = entry.cells.find(name);
  if (twin != entry.cells.end()) {
    const TableCell& other = twin->second;
    const bool counts_as_stored = table_.live_.has(other) && other.index > cell.second.index &&
                                  !other.is_copy && other.was == Presence::unknown;
    if (!counts_as_stored) {
      return Presence::unknown;
    }
  }
  table_.backfills_.note_lookup();
  const auto stored = stored_cell(rows, entry.key, name);
  if (!stored) {
    return std::unexpected(stored.error());
  }
  cell.second.twin_was = presence_of(*stored);
  return presence_of(*stored);
}

// The stored counts at W plus the changes since. With `in_steps` these are only marked as
// uncounted. nullopt: the stored rows have another version.
StoreResult<std::optional<Counts>> ElementCounts::stored_counts(ObjectEntry& entry, bool in_steps) {
  const ObjectKey& object = entry.key;
  const auto snapshot = table_.rows();
  const auto version = snapshot->get(derived_version_key());
  if (!version) {
    return std::unexpected(version.error());
  }
  if (*version != derived_version) {
    return std::nullopt;
  }
  const auto row = replica::stored_counts(*snapshot, encode_object_prefix(only_group, object));
  if (!row) {
    return std::unexpected(row.error());
  }
  std::optional<Counts> counts = *row;
  RowLookups lookups(*snapshot, object, nullptr);
  const auto stored = [&](const CellName& name) { return stored_cell(lookups, object, name); };
  // The checkpoint may be ingested before the main thread is told. Then the row already includes
  // the frozen changes.
  const bool in_row = table_.frozen_ != nullptr && snapshot->position() == table_.frozen_->position;
  ObjectChanges* const frozen = in_row ? nullptr : table_.frozen(&entry);
  ObjectChanges* const live = table_.live_.object(&entry);
  if (in_steps) {
    mark_all_counted(entry);
    for (ObjectChanges* const changes : {frozen, live}) {
      if (changes != nullptr) {
        changes->counted = 0;
      }
    }
    return counts;
  }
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
  if (counts && live != nullptr) {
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
          cell != entry.cells.end() && table_.live_.has(cell->second)) {
        cell->second.was = presence_of(joined);
        table_.join(entry, cell, joined.value());
      }
      if (const auto twin =
              has_twin(name.kind()) ? entry.cells.find(twin_of(name)) : entry.cells.end();
          twin != entry.cells.end() && table_.live_.has(twin->second)) {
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

StoreResult<Counts> ElementCounts::walk_counts(ObjectEntry& entry) {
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
  const auto walked =
      table_.walk(entry.key, CellName::first_at(CellKind::set_element), CellKind{0xFF},
                  [&](const CellName& name, const CellValue& value) {
                    if (is_present(value)) {
                      count_present(name.kind(), counts, [&] {
                        const auto read = table_.read(entry, twin_of(name));
                        if (!read) {
                          fields_read = std::unexpected(read.error());
                        }
                        return read && is_present(**read);
                      });
                    }
                    return fields_read ? MemTable::Walk::on : MemTable::Walk::stop;
                  });
  if (!walked || !fields_read) {
    return std::unexpected(!walked ? walked.error() : fields_read.error());
  }
  return counts;
}

}  // namespace starling::replica
