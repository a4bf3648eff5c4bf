// The memory of the memtable, and eviction (R5.3).
#include <algorithm>
#include <utility>

#include "server/replica/memtable/memtable.h"

namespace starling::replica {

std::size_t MemTable::bytes() const {
  const auto beside_cells = [](const Generation& generation) {
    return generation.packed_bytes() + generation.list_bytes();
  };
  return cell_bytes_ + kept_bytes_ + beside_cells(live_) + beside_cells(written_) +
         (frozen_ ? beside_cells(frozen_->changes) : 0) + objects_.bytes() + packed_bytes_ +
         stored_.bytes() + index_bytes() + row_cache_.bytes() + expiry_queue_.bytes();
}

bool MemTable::evict_clean(bool spare) {
  ObjectEntry& entry = clean_.front();
  if (std::exchange(entry.used, false) && spare) {
    clean_.push_back(entry);
    return false;
  }
  if (!pack(entry)) {
    drop(entry);
  }
  return true;
}

// Evicts clean cells only (R5.3), object by object. Objects that were used since the last pass
// get a second chance (CLOCK; Corbato 1968). An evicted object comes back with one range read.
void MemTable::evict() {
  loaded_bytes_ = 0;
  const std::size_t before = bytes();
  if (before <= limits_.memory_bytes) {
    return;
  }
  const std::size_t goal = limits_.memory_bytes - limits_.memory_bytes / 128;
  // Indexes of scores, positions and deadlines are evicted first, but only if they use more than
  // half of the memory. To build an index again costs more than to read a few cells.
  evict_indexes(limits_.memory_bytes / 2);
  // At most this many objects are spared in a row, so that no eviction takes long.
  constexpr int most_spared = 32;
  const auto any = [&] {
    while (clean_.empty() && packed_.empty() && thawing()) {
      thaw(most_spared);
    }
    return !clean_.empty() || !packed_.empty();
  };
  // The goal lies below the bound, so that most commands find room. A command frees only a few
  // objects more than it has to, because the way to the goal may be a million objects long.
  int ahead = 16;
  const auto goes_on = [&] {
    return bytes() > limits_.memory_bytes || (ahead-- > 0 && bytes() > goal);
  };
  for (int spared = 0; goes_on() && any();) {
    const bool spare = spared < most_spared;
    const bool from_packed =
        clean_.empty() || (!packed_.empty() && packed_bytes_ > limits_.memory_bytes / 2);
    const bool gone = from_packed ? evict_packed(spare) : evict_clean(spare);
    spared = gone ? 0 : spared + 1;
  }
  if (bytes() > limits_.memory_bytes) {
    evict_beside_changes(goal);
  }
  const std::size_t now = bytes();
  evicted_bytes_ += before - std::min(now, before);
  if (now > limits_.memory_bytes) {
    const std::size_t excess = now - limits_.memory_bytes;
    evict_indexes(index_bytes() - std::min(excess, index_bytes()));
  }
}

// To unpack an object takes as much memory as to load it.
void MemTable::evict_unless_loaded(const ObjectKey& object) {
  const PackedObject* const packed = find(object).packed;
  if (packed != nullptr ? !packed->is_read_in_place() : missing_rows(object).has_value()) {
    evict();
    (void)garbage_.take();  // the tick may be far from its end
  }
}

void MemTable::evict_indexes(std::size_t goal) {
  while (index_bytes() > goal) {
    // Every command on a hash needs its deadlines, so they keep a share even if memory is full.
    const bool keeps_deadlines = field_deadlines_.bytes() <= limits_.memory_bytes / 4;
    const std::uint64_t oldest =
        std::min({scores_.oldest_use(), positions_.oldest_use(), estimates_.oldest_use(),
                  pending_entries_.oldest_use(),
                  keeps_deadlines ? UINT64_MAX : field_deadlines_.oldest_use()});
    if (oldest == UINT64_MAX) {
      return;
    }
    if (oldest == scores_.oldest_use()) {
      scores_.drop_oldest();
    } else if (oldest == positions_.oldest_use()) {
      positions_.drop_oldest();
    } else if (oldest == estimates_.oldest_use()) {
      estimates_.drop_oldest();
    } else if (oldest == pending_entries_.oldest_use()) {
      pending_entries_.drop_oldest();
    } else {
      field_deadlines_.drop_oldest();
    }
  }
}

// Drops clean cells of objects that have dirty ones, too.
void MemTable::evict_beside_changes(std::size_t goal) {
  constexpr int most_in_vain = 32;
  auto& objects = live_.objects();
  for (int in_vain = 0; bytes() > goal && in_vain < most_in_vain && !objects.empty(); ++in_vain) {
    ObjectEntry& entry = objects.front().entry();
    std::size_t changed = 0;
    for (const ObjectChanges* changes : entry.changes) {
      changed += changes != nullptr ? changes->cells.size() : 0;
    }
    // Where few cells are clean, the search for them takes more time than it saves memory.
    if (const std::size_t before = entry.cells.size(); before > changed + changed / 4) {
      if (!evict_clean_cells(entry, goal)) {
        return;
      }
      in_vain = entry.cells.size() < before ? 0 : in_vain;
    }
    objects.splice(objects.end(), objects, objects.begin());
  }
}

// The object may be a list of millions that grows. So this visits a part of its cells, and returns
// false if the next eviction should go on there.
bool MemTable::evict_clean_cells(ObjectEntry& entry, std::size_t goal) {
  constexpr int most_visits = 16'384;
  // An object that is too large to be loaded as a whole need not be tried again.
  entry.loaded = entry.complete ? entry.cells.size() > limits_.whole_object_rows : entry.loaded;
  entry.become_incomplete();
  auto next = evicted_up_to_ ? entry.cells.lower_bound(*evicted_up_to_) : entry.cells.begin();
  evicted_up_to_.reset();
  for (int i = 0; i < most_visits && bytes() > goal && next != entry.cells.end(); ++i) {
    if (may_leave_memory(next->second, freezing())) {
      (void)extract(entry, next);
    } else {
      ++next;
    }
  }
  if (next == entry.cells.end()) {
    return true;
  }
  evicted_up_to_ = next->first;
  return false;
}

// The disk may still have a counter tombstone. No result depends on it (R9.2). The copy of a cell
// that a checkpoint reads stays until that checkpoint has ended.
void MemTable::drop_dead_cells() {
  for (const CellKey& key : dead_cells_.take_useless()) {
    ObjectEntry* const entry = this->entry(key.object);
    if (entry == nullptr) {
      continue;
    }
    auto cell = entry->cells.find(key.cell);
    if (cell != entry->cells.end() && dead_cells_.is_useless(cell->first, cell->second) &&
        may_leave_memory(cell->second, freezing())) {
      (void)extract(*entry, cell);
    }
  }
}

}  // namespace starling::replica
