// Freezes the changes for a checkpoint, and makes them clean or dirty again when it ends (R5.2).
#include <optional>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

std::shared_ptr<const FrozenMemTable> MemTable::freeze(std::uint64_t position,
                                                       const VersionVector& applied) {
  older_ops_ = applied;
  thaw(SIZE_MAX);
  key_counts_.freeze();
  dead_cells_.checkpoint_begins();
  if (!mutant("scan_of_old_state")) {
    scan_cursors_.clear();
  }
  written_ = Generation(generations_ - 1);  // its mark differs from the two that follow
  frozen_ =
      std::make_shared<FrozenMemTable>(position, std::exchange(live_, Generation(++generations_)));
  frozen_->tombstones = std::exchange(tombstones_, {});
  expiry_queue_.checkpoint_begins();
  frozen_undecided_ = std::exchange(undecided_, 0);
  return frozen_;
}

void MemTable::checkpoint_done(bool ingested) {
  const std::shared_ptr<FrozenMemTable> frozen = std::exchange(frozen_, nullptr);
  frozen_undecided_ = 0;
  if (!mutant("rows_of_old_state")) {
    row_cache_.clear();
  }
  expiry_queue_.checkpoint_done(ingested, garbage_);
  if (ingested) {
    if (mutant("sweep_old_cut")) {
      tombstones_ = {};  // set since the freeze: the cut that was swept is older than they are
    }
    written_ = std::move(frozen->changes);
    written_.keys().clear();
    return;
  }
  Generation& dirty = frozen->changes;
  for (ObjectChanges& object : dirty.objects()) {
    back_to_live(object, dirty.mark());
  }
  unfreeze_packed(dirty);
  tombstones_.add(frozen->tombstones);
  key_counts_.unfreeze(dirty);
  dirty.keys().clear();
  while (!dirty.objects().empty()) {
    dirty.leave(dirty.objects().front());
  }
  free_kept();
}

// Joins the changes that a checkpoint has not written with those that came since.
void MemTable::back_to_live(const ObjectChanges& frozen, std::uint8_t mark) {
  ObjectEntry& entry = frozen.entry();
  entry.counts.reset();
  ObjectChanges* live = live_.object(&entry);
  if (live == nullptr) {
    live = &enter_live(entry, Presence::unknown);
  }
  if (!mutant("stale_stored_counts")) {
    live->stored_counts.reset();
  }
  live->stored_deadline.reset();
  for (Cells::value_type* changed : frozen.cells) {
    const auto& [name, cell] = *changed;
    if (frozen.registers_dropped && !is_totals(name.kind())) {
      continue;  // killed since
    }
    if (cell.mark == mark) {
      live_.add(*live, *changed);
      continue;
    }
    const auto newer = entry.cells.find(name);
    if (!live_.has(newer->second)) {
      live_.add(*live, *newer);  // it was only read
    }
    newer->second.was = cell.was;
    newer->second.twin_was = cell.twin_was;
  }
  if (frozen.undecided) {
    leave_undecided(entry.key);
  }
}

void MemTable::thaw(std::size_t cells) {
  for (std::size_t done = thaw_packed(cells); done < cells && !written_.objects().empty();) {
    written_.prefetch_first_objects();
    done += thaw_object(written_.objects().front(), cells - done);
  }
  if (written_.empty() && frozen_ == nullptr) {
    free_kept();
  }
}

void MemTable::free_kept() {
  const std::size_t nodes = kept_bytes_ / sizeof(Cells::value_type);
  garbage_.add(std::exchange(kept_, {}), nodes);
  kept_bytes_ = 0;
}

// A stream is read at its end, and may be long. So only its last entries stay in memory. Returns
// the first of these; nullopt if it has no others. Requires that a checkpoint has written some of
// them.
std::optional<CellName> MemTable::first_kept_entry(const ObjectEntry& entry) const {
  const std::size_t most = 4 * limits_.whole_object_rows;
  return entry.cells.size() > most && entry.cells.back().first.kind() == CellKind::stream_entry
             ? std::optional(entry.cells.from_end(most - 1).first)
             : std::nullopt;
}

// Drops at most so many entries that earlier checkpoints have left in memory.
void MemTable::drop_old_entries(ObjectEntry& entry, const CellName& first_kept, std::size_t most) {
  entry.loaded = true;  // it is too large to be loaded as a whole
  entry.become_incomplete();
  auto oldest = entry.cells.lower_bound(CellName::first_at(CellKind::stream_entry));
  const auto is_old = [&] {
    return oldest != entry.cells.end() && oldest->first < first_kept && oldest->second.mark == 0;
  };
  for (; most > 0 && is_old(); --most) {
    (void)extract(entry, oldest);
  }
}

// All of the object is clean already. Empty cells leave memory, and so do partial cells, because
// the disk has them whole. A small object is then packed. That costs as much as a write of each of
// its cells, so it is only done if many of them were written. Tombstones of deleted counters leave,
// too: there may be any number of them, and reads rarely need them. Returns the effort in cells.
std::size_t MemTable::thaw_object(ObjectChanges& object, std::size_t cells) {
  constexpr std::size_t per_object = 4;
  constexpr std::size_t few = 8;  // at least one cell in so many was written
  ObjectEntry& entry = object.entry();
  if (object.has_uncounted()) {
    entry.counts.reset();
  }
  const std::size_t written = object.cells.size();
  const std::optional<CellName> first_kept = first_kept_entry(entry);
  // Behind the last cell that has left. Elements of lists and streams leave in this order.
  std::optional<Cells::iterator> place;
  std::size_t done = 0;
  for (; !object.cells.empty() && done < cells; ++done) {
    auto& [name, cell] = written_.take(object);
    if (mutant("evict_dirty") && !written_.has(cell) && !object.registers_dropped) {
      if (const auto newer = entry.cells.find(name); newer != entry.cells.end()) {
        static_cast<CellDelta&>(newer->second) = cell;
      }
    }
    if (!written_.has(cell) || (object.registers_dropped && !is_totals(name.kind()))) {
      continue;  // a copy of it was changed, or it was killed
    }
    cell.mark = 0;
    const bool is_old = first_kept && name < *first_kept;
    if (is_old || !cell.is_whole() || is_empty(cell.value())) {
      if (!place || !entry.cells.is_at(*place, name)) {
        place = entry.cells.find(name);
      }
      (void)extract(entry, *place);
    }
  }
  if (first_kept) {
    drop_old_entries(entry, *first_kept, done);
  }
  if (!object.cells.empty()) {
    return done;
  }
  written_.leave(object);
  if (entry.has_changes()) {
    packer_.note_checkpoint(entry);
    return done + per_object;
  }
  clean_.push_back(entry);
  if (entry.shown == 0 && (entry.complete || entry.cells.empty())) {
    drop(entry);
  } else if (entry.cells.size() <= few * written && pack(entry)) {
    return done + few * written;
  } else {
    packer_.note_checkpoint(entry);
  }
  return done + per_object;
}

// Leaves only the dirty cells of an object in memory. Requires that it has some.
void MemTable::drop_clean_cells(ObjectEntry& entry) {
  if (ObjectChanges* const written = written_.object(&entry)) {
    (void)thaw_object(*written, SIZE_MAX);
  }
  Cells all = std::exchange(entry.cells, {});
  cell_bytes_ -= std::exchange(entry.bytes, 0);
  entry.shown = 0;
  entry.loaded = false;
  entry.become_incomplete();
  if (entry.list != nullptr) {
    entry.list->tail.reset();
  }
  entry.counts.reset();
  for (const ObjectChanges* object : entry.changes) {
    if (object == nullptr) {
      continue;
    }
    for (const Cells::value_type* changed : object->cells) {
      auto place = all.find(changed->first);
      if (place == all.end()) {
        continue;  // killed, or named by both
      }
      const auto& [name, cell] = *place;
      const std::size_t size = cell_size(name, cell);
      entry.bytes += size;
      cell_bytes_ += size;
      entry.shown += is_visible(name, cell) ? 1 : 0;
      entry.cells.insert(all.extract(place));
    }
  }
  const std::size_t nodes = all.size();
  garbage_.add(std::move(all), nodes);
}

}  // namespace starling::replica
