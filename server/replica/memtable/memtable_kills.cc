// Kills of a whole object, of a database, or of everything (R3.6).
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

// The first register from this cell on. A hash may have a million counters, which no kill changes.
Cells::iterator next_register(Cells& cells, Cells::iterator cell) {
  while (cell != cells.end() && is_totals(cell.kind())) {
    cell = cells.lower_bound(CellName::behind(cell.kind()));
  }
  return cell;
}

}  // namespace

void MemTable::kill_scope(ScopeLevel level, const ObjectKey& scope, const VersionVector& context,
                          bool everything) {
  if (level == ScopeLevel::key) {
    kill_key(scope, context, everything);
    return;
  }
  // Clean objects are dropped. A later read loads them again and applies the range tombstone. So a
  // flush makes no clean object dirty.
  const RangeTombstone tombstone{level, scope, context, everything};
  thaw(SIZE_MAX);
  kill_packed(tombstone);
  scores_.drop(tombstone);
  positions_.drop(tombstone);
  estimates_.drop(tombstone);
  pending_entries_.drop(tombstone);
  field_deadlines_.drop(tombstone);
  clean_.for_each([&](ObjectEntry& entry) {
    if (tombstone.covers(entry.key)) {
      drop(entry);
    }
  });
  std::vector<ObjectEntry*> dirty;
  const auto add_covered = [&](const Generation& generation) {
    for (const ObjectChanges& object : generation.objects()) {
      if (tombstone.covers(object.key())) {
        dirty.push_back(&object.entry());
      }
    }
  };
  add_covered(live_);
  if (frozen_) {
    add_covered(frozen_->changes);
  }
  for (ObjectEntry* entry : dirty) {
    drop_clean_cells(*entry);
    kill_in_memory(*entry, context);
  }
  key_counts_.note_flush(tombstone);
  tombstones_.add(tombstone);
}

// Writes that follow a flush leave memory no sooner than its range tombstone. So the disk has no
// live register that memory lacks.
bool MemTable::are_stored_registers_killed(const ObjectKey& object) const {
  const ObjectEntry* const entry = this->entry(object);
  return (entry != nullptr && entry->registers_complete) || tombstones_.is_flushed(object.db) ||
         (frozen_ != nullptr && frozen_->tombstones.is_flushed(object.db));
}

bool MemTable::covers_older_ops(const VersionVector& context) const {
  return (older_ops_ && older_ops_->leq(context)) || mutant("older_ops_assumed");
}

bool MemTable::covers_registers(const VersionVector& context, const ObjectEntry& entry) const {
  const auto is_covered = [&](const Cells::value_type* cell) {
    const auto* dotted = std::get_if<DottedCell>(&cell->second.value());
    return dotted == nullptr || mutant("dirty_cells_assumed") ||
           std::ranges::all_of(dotted->siblings(),
                               [&](const Sibling& s) { return context.covers(s.dot); });
  };
  const ObjectChanges* const live = live_.object(&entry);
  return covers_older_ops(context) &&
         (live == nullptr || std::ranges::all_of(live->cells, is_covered));
}

// Kills the cells in memory in place. A range tombstone is added only if there may be others on
// disk. The next checkpoint deletes them.
void MemTable::kill_key(const ObjectKey& object, const VersionVector& context, bool everything) {
  const RegisterChange removal{nullptr, context, everything};
  if (packed_writer_.kill_string(object, removal)) {
    return;
  }
  scores_.drop(object);
  positions_.drop(object);
  pending_entries_.drop(object);
  if (!mutant("estimate_survives_kill")) {
    estimates_.drop(object);
  }
  field_deadlines_.drop(object);
  if (packed_writer_.kill_collection(object, removal)) {
    return;
  }
  ObjectEntry& entry = hold(object);
  entry.warmup.reset();
  everything = everything || covers_registers(context, entry);
  if (has_uncounted(entry)) {
    entry.counts.reset();
  }
  const CellKey deadline{object, {CellKind::deadline, {}}};
  const bool wholesale = everything && has_many_registers(entry);
  if (wholesale) {
    kill_cell(deadline, context);  // notes whether the object existed
    drop_registers(entry);
  } else {
    kill_in_memory(entry, context);
    if (entry.complete) {
      return;
    }
  }
  if (everything) {
    // The kill covers the rows of partial registers, so they need no base any more.
    for (auto cell = next_register(entry.cells, entry.cells.begin()); cell != entry.cells.end();
         cell = next_register(entry.cells, ++cell)) {
      if (!cell->second.is_whole()) {
        join(entry, cell, empty_cell(cell->first.kind()));
      }
    }
    entry.registers_complete = true;
    entry.counts = entry.counts ? std::optional(entry.counts->without_registers()) : std::nullopt;
  } else {
    entry.counts.reset();
  }
  // Make the object dirty even if it is only on disk, so that the next checkpoint finds out whether
  // the key still exists.
  kill_cell(deadline, context);
  ObjectChanges& changes = *live_.object(&entry);
  live_.note_existence(changes, changes.existed, exists_now(entry));
  if (wholesale && mutant("alone_forgotten")) {
    return;
  }
  tombstones_.add({ScopeLevel::key, object, context});
}

// A partial cell has to remember the kill. A whole one changes only if the kill has seen a value.
void MemTable::kill_in_memory(ObjectEntry& entry, const VersionVector& context) {
  const auto is_seen = [&](const TableCell& cell) {
    return std::ranges::any_of(std::get<DottedCell>(cell.value()).siblings(),
                               [&](const Sibling& sibling) { return context.covers(sibling.dot); });
  };
  std::vector<CellName> names;
  for (auto cell = next_register(entry.cells, entry.cells.begin()); cell != entry.cells.end();
       cell = next_register(entry.cells, ++cell)) {
    if (!cell->second.is_whole() || is_seen(cell->second)) {
      names.push_back(cell->first);
    }
  }
  for (const CellName& name : names) {
    kill_cell({entry.key, name}, context);
  }
}

bool MemTable::has_many_registers(ObjectEntry& entry) const {
  if (entry.cells.size() <= limits_.wholesale_cells) {
    return false;
  }
  auto cell = next_register(entry.cells, entry.cells.begin());
  for (std::size_t i = 0; i < limits_.wholesale_cells && cell != entry.cells.end(); ++i) {
    cell = next_register(entry.cells, ++cell);
  }
  return cell != entry.cells.end();
}

// Removes all registers of the object without a look at each. Requires a range tombstone that
// covers all of them, in memory and on disk.
void MemTable::drop_registers(ObjectEntry& entry) {
  ObjectChanges& live = *live_.object(&entry);
  Cells dropped = std::exchange(entry.cells, {});
  const std::size_t bytes = std::exchange(entry.bytes, 0);
  cell_bytes_ -= bytes;
  entry.shown = 0;
  live_.remove_all(live, garbage_);
  for (const CellKind kind :
       {CellKind::string_totals, CellKind::hash_totals, CellKind::scored_totals}) {
    auto next = dropped.lower_bound(CellName::first_at(kind));
    while (next != dropped.end() && next->first.kind() == kind) {
      Cells::value_type& cell = *next;
      entry.cells.insert(dropped.extract(next));
      const std::size_t size = cell_size(cell.first, cell.second);
      entry.bytes += size;
      cell_bytes_ += size;
      entry.shown += is_visible(cell.first, cell.second) ? 1 : 0;
      if (live_.has(cell.second)) {
        live_.add(live, cell);
      }
    }
  }
  live.counted = live.cells.size();
  ObjectChanges* const older = frozen_ ? frozen(&entry) : written_.object(&entry);
  if (older != nullptr) {
    older->registers_dropped = true;
    kept_.dropped.push_back(std::move(dropped));
    kept_bytes_ += bytes - entry.bytes;
  } else {
    const std::size_t nodes = dropped.size();
    garbage_.add(std::move(dropped), nodes);
  }
}

}  // namespace starling::replica
