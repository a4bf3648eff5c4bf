// The part of the memtable that helps to find conflicts (conflict_finder.h).
#include <vector>

#include "server/replica/memtable/memtable.h"

namespace starling::replica {

MemTable::Glance MemTable::glance(const ObjectKey& object) const {
  const auto [entry, packed] = find(object);
  return entry == nullptr ? Glance{.is_packed = packed != nullptr && packed->is_read_in_place()}
                          : Glance{&entry->cells, entry->complete};
}

void MemTable::leave_undecided(const ObjectKey& object) {
  ObjectChanges* live = live_.object(entry(object));
  if (live != nullptr && !live->undecided) {
    live->undecided = true;
    ++undecided_;
  }
}

bool MemTable::is_undecided(const ObjectKey& object) const {
  const ObjectEntry* entry = this->entry(object);
  const ObjectChanges* live = live_.object(entry);
  const ObjectChanges* frozen = frozen_undecided_ > 0 ? this->frozen(entry) : nullptr;
  return (live != nullptr && live->undecided) || (frozen != nullptr && frozen->undecided);
}

std::vector<CellName> MemTable::undecided(const ObjectKey& object) const {
  std::vector<CellName> names;
  if (is_undecided(object)) {
    for (const ObjectChanges* changes : entry(object)->changes) {
      for (const Cells::value_type* cell :
           changes != nullptr ? std::span(changes->cells) : std::span<Cells::value_type* const>()) {
        names.push_back(cell->first);
      }
    }
  }
  return names;
}

std::vector<ObjectKey> MemTable::undecided(std::optional<std::uint8_t> db) const {
  std::vector<ObjectKey> found;
  const auto look = [&](const Generation& generation) {
    for (const ObjectChanges& dirty : generation.objects()) {
      if (dirty.undecided && (!db || dirty.key().db == *db)) {
        found.push_back(dirty.key());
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
