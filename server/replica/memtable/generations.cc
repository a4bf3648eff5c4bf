#include "server/replica/memtable/generations.h"

#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {

void Generations::enter(ObjectEntry& entry, std::uint64_t key_hash, Presence existed) {
  ObjectChanges& changes = live_.objects.emplace_back();
  changes.entry = &entry;
  changes.key_hash = UInt48(key_hash);
  changes.cells = entry.cells;
  if (entry.marks != 0) {
    changes.older = &entry.changes();  // which passes on the shape after its checkpoint
  } else {
    changes.shape = entry.shape();
  }
  entry.marks = (entry.marks | live_.mark()) & both_marks;
  entry.set_changes(changes);
  live_.add_bytes(sizeof(ObjectChanges) + ObjectTable::bytes_of(entry) + Page::head_bytes);
  // As long as nothing but attributes change, the object exists if it did.
  live_.note_existence(changes, existed, existed);
}

void Generations::release_below(std::uint64_t key_hash) {
  released_below_ = key_hash;
  pages_.free_retired(key_hash);
}

// Null if the checkpoint reads none of the entry's pages.
PagePool::Retired* Generations::retired_of(const ObjectEntry& frozen) const {
  const Cells& cells = frozen.cells;
  if (frozen.has_copy && !cells.has_directory() &&
      (cells.page_count() == 0 || cells.page(0).outside_bytes() == 0)) {
    return nullptr;  // saves a cache miss
  }
  const ObjectChanges& changes = *frozen_changes(frozen);
  if (is_released(changes)) {
    return nullptr;
  }
  const bool stays = changes.exists == Presence::unknown;
  return stays ? &pages_.retired_to_end() : &pages_.retired(changes.key_hash);
}

void Generations::note_shape(ObjectEntry& entry, const ObjectKey& object, StoredShape shape) {
  if (has_range_tombstone(object)) {
    return;
  }
  if (entry.marks == 0) {
    entry.set_shape(shape);
  } else if (entry.marks == live_.mark()) {
    entry.changes().shape = PackedShape(shape);
  }
}

void Generations::drop(ObjectEntry& entry) {
  Edit(*this, entry).reset({});
  objects_.erase(entry);
}

bool Generations::drop_if_gone(ObjectEntry& entry) {
  if (entry.marks != live_.mark() || entry.cells != Cells::of_new_object()) {
    return false;
  }
  ObjectChanges& changes = entry.changes();
  if (changes.existed != Presence::absent || changes.is_listed ||
      tombstones_.of_keys().contains(entry.object())) {
    return false;
  }
  drop(*std::exchange(changes.entry, nullptr));
  return true;
}

void Generations::apply_tombstones(const ObjectKey& object, CellValue& value) const {
  auto* dotted = std::get_if<DottedCell>(&value);
  if (dotted == nullptr) {
    return;
  }
  const auto apply = [&](const VersionVector& killed) { dotted->kill(killed); };
  tombstones_.for_each_over(object, apply);
  if (frozen_ != nullptr && !mutant("marker_dropped_first")) {
    frozen_->tombstones.for_each_over(object, apply);
  }
}

bool Generations::covers_older_ops(const VersionVector& context) const {
  return (older_ops_ && older_ops_->leq(context)) || mutant("older_ops_assumed");
}

std::shared_ptr<const FrozenMemTable> Generations::freeze(std::uint64_t position,
                                                          const VersionVector& applied) {
  older_ops_ = applied;
  released_below_ = mutant("released_before_written") ? released_below_ : 0;
  frozen_ = std::make_shared<FrozenMemTable>(position,
                                             std::exchange(live_, Generation(live_.number() + 1)),
                                             std::exchange(tombstones_, {}));
  return frozen_;
}

// ---------------------------------------------------------------- conflicts

void Generations::leave_undecided(const ObjectKey& object) {
  if (const ObjectEntry* const entry = objects_.find(object); entry != nullptr && is_live(*entry)) {
    entry->changes().is_undecided = live_.has_undecided = true;
  }
}

bool Generations::is_undecided(const ObjectKey& object) const {
  const ObjectEntry* const entry = objects_.find(object);
  return entry != nullptr && ((is_live(*entry) && entry->changes().is_undecided) ||
                              (is_frozen(*entry) && frozen_changes(*entry)->is_undecided));
}

std::vector<CellName> Generations::undecided(const ObjectKey& object) const {
  std::vector<CellName> names;
  const Cells cells = is_undecided(object) ? objects_.find(object)->cells : Cells();
  for (auto at = cells.next_marked({}, both_marks); !cells.is_end(at);
       at = cells.next_marked(cells.next(at), both_marks)) {
    names.push_back(cells.cell(at).name());
  }
  return names;
}

std::vector<ObjectKey> Generations::undecided(std::optional<std::uint8_t> db) const {
  std::vector<ObjectKey> found;
  const auto look = [&](const Generation& generation) {
    for (const ObjectChanges& dirty : generation.objects) {
      if (dirty.is_undecided && dirty.entry != nullptr && (!db || dirty.entry->db() == *db)) {
        found.push_back(dirty.entry->object());
      }
    }
  };
  look(live_);
  if (frozen_ != nullptr) {
    look(frozen_->changes);
  }
  return found;
}

}  // namespace starling::replica
