// The number of elements, fields and members of an object, without a walk (R4.1). It is known of
// every object that was loaded or counted once, and follows all changes.
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

StoreResult<Counts> MemTable::counts(const ObjectKey& object) {
  const auto [entry, packed] = find(object);
  if (packed != nullptr && packed->is_string()) {
    return Counts{};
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

StoreResult<void> MemTable::count_anew(ObjectEntry& entry) {
  if (entry.counts && has_uncounted(entry)) {
    if (auto counted = count_rest(entry); !counted) {
      return std::unexpected(counted.error());
    }
  }
  if (!entry.counts && !entry.complete && !marked(entry.key)) {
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

bool MemTable::marked(const ObjectKey& object) const {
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
  const std::int64_t totals = name.kind() == CellKind::hash_field ? entry.counts->field_totals
                                                                  : entry.counts->member_totals;
  return totals == 0 ? Presence::absent : Presence::unknown;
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
  if (change.index == live.counted &&
      (change.was != Presence::unknown || !is_counted(name.kind()))) {
    ++live.counted;
  }
  if (change.index < live.counted) {
    count_known_change(entry, name, before, presence_of(change));
  } else if (has_twin(name.kind()) &&
             (is_totals(name.kind()) || presence_of_twin(entry, name) != Presence::absent)) {
    entry.counts.reset();
  }
}

void MemTable::count_known_change(ObjectEntry& entry, const CellName& name, Presence before,
                                  Presence now) {
  if (!entry.counts || !is_counted(name.kind()) || (before == now && now != Presence::unknown)) {
    return;
  }
  const bool totals = is_totals(name.kind());
  const Presence twin = presence_of_twin(entry, name);
  const Item item{.kind = item_kind(name.kind()),
                  .base_was = totals ? twin : before,
                  .base_now = totals ? twin : now,
                  .totals_was = totals ? before : twin,
                  .totals_now = totals ? now : twin,
                  .totals_touched = totals};
  const auto change = item.change();
  if (change && !(totals && has_uncounted(entry))) {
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
StoreResult<CellValue> MemTable::stored_cell(const Snapshot& rows, const ObjectKey& object,
                                             const CellName& name) const {
  const auto bytes = rows.get(encode_cell_key(only_group, {object, name}));
  if (!bytes) {
    return std::unexpected(bytes.error());
  }
  return *bytes ? decode(object, name.kind(), **bytes) : empty_cell(name.kind());
}

// The rows on disk may already include the cells that a checkpoint has written, and a range
// tombstone changes the base of many cells. Then all is counted anew.
StoreResult<void> MemTable::count_rest(ObjectEntry& entry) {
  const auto snapshot = rows();
  const bool has_other_base =
      marked(entry.key) || (frozen_ != nullptr && snapshot->position() == frozen_->position);
  for (ObjectChanges* const changes : entry.changes) {
    if (changes == nullptr || !entry.counts) {
      continue;
    }
    if ((has_other_base || changes == written_.object(&entry)) && !mutant("counted_twice")) {
      entry.counts.reset();
    } else if (auto counted = count_rest(entry, *changes, *snapshot); !counted) {
      return counted;
    }
  }
  return {};
}

StoreResult<void> MemTable::count_rest(ObjectEntry& entry, ObjectChanges& changes,
                                       const Snapshot& rows) {
  const bool is_live = changes.mark() == live_.mark();
  for (; changes.has_uncounted(); ++changes.counted) {
    Cells::value_type& cell = *changes.cells[changes.counted];
    const auto& [name, change] = cell;
    if (!is_counted(name.kind())) {
      continue;
    }
    Item item{.kind = name.kind(),
              .base_was = change.was,
              .base_now = presence_of(change),
              .totals_was = Presence::absent,
              .totals_now = Presence::absent,
              .totals_touched = false};
    if (!item.change()) {
      if (is_live && change.is_copy) {  // its base is a cell that a checkpoint writes
        entry.counts.reset();
        return {};
      }
      auto below = stored_cell(rows, entry.key, name);
      if (!below) {
        return std::unexpected(below.error());
      }
      item.base_was = presence_of(*below);
      CellDelta joined = change;
      joined.join_onto(CellDelta::whole(std::move(*below)));
      item.base_now = presence_of(joined);
      if (is_live) {
        cell.second.was = item.base_was;
        edit(entry, cell,
             [&](TableCell& now) { static_cast<CellDelta&>(now) = std::move(joined); });
      }
    }
    *entry.counts += *item.change();
  }
  return {};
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
  const auto stored = [&](const CellName& name) { return stored_cell(*snapshot, object, name); };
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
        count_present(name, counts, [&](const CellName& field) {
          return presence_in(entry, field) == Presence::present;
        });
      }
    }
    return counts;
  }
  StoreResult<void> fields_read;
  const auto walked = walk(entry.key, CellName::first_at(CellKind::set_element), CellKind{0xFF},
                           [&](const CellName& name, const CellValue& value) {
                             if (is_present(value)) {
                               count_present(name, counts, [&](const CellName& field) {
                                 const auto read = this->read(entry, field);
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
