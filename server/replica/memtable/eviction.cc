#include "server/replica/memtable/eviction.h"

#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

// A gap costs reads of the disk, so a few clean cells stay with the dirty ones of their page.
bool is_worth_evicting(const Page& page) {
  if (page.tally().marks() == 0) {
    return true;
  }
  std::size_t clean = 0;
  std::size_t dirty = 0;
  for (std::size_t i = 0; i < page.size(); ++i) {
    (page.state(i).marks == 0 ? clean : dirty) += Generation::bytes_of(page.cell(i));
  }
  return clean > dirty / 4;
}

// Moves `at` over pages that were used since the last pass. Returns false if there is none.
bool spare_used_pages(const Cells& cells, Cells::Position& at) {
  constexpr std::size_t max_count = 1024;
  const std::size_t first = at.page;
  while (!cells.is_end(at) && at.page - first < max_count &&
         std::exchange(cells.directory().leaves[at.page].is_used, false)) {
    ++at.page;
  }
  return at.page > first;
}

}  // namespace

// Indexes go first, but only if they use more than half of the memory. To build one again costs
// more than to read a few cells.
void Eviction::evict() {
  loaded_bytes_ = 0;
  const std::size_t before = table_.bytes();
  if (before <= bound_) {
    return;
  }
  Indexes& indexes = table_.indexes();
  indexes.evict(bound_ / 2);
  evicted_bytes_ += before - table_.bytes();
  evict_cells();
  if (const std::size_t now = table_.bytes(); now > bound_) {
    indexes.evict(indexes.bytes() - std::min(now - bound_, indexes.bytes()));
  }
}

void Eviction::before_disk_read() {
  if (has_loaded_much()) {
    loaded_bytes_ = 0;
    evict_cells();
    (void)table_.garbage().take();  // the tick may be far from its end
  }
}

void Eviction::evict_unless_loaded(const ObjectKey& object) {
  if (table_.loader().missing_rows(object)) {
    evict();
    (void)table_.garbage().take();
  }
}

// While memory has room, an object costs no other its place, and needs no probation.
void Eviction::note_cold_read(const ObjectEntry& entry) {
  if (table_.bytes() < bound_ - bound_ / 8 || entry.marks != 0 || is_large(entry.cells)) {
    return;
  }
  const ObjectTable& objects = table_.objects();
  probation_.note_read(objects.hash_of(entry.object()),
                       ObjectTable::bytes_of(entry) + entry.cells.bytes(), objects.size());
  while (probation_.take_above(bound_ / 4)) {  // deletes may make room, so that nothing is evicted
  }
}

// An object that was written meanwhile stays. Returns false if few objects are on probation.
bool Eviction::evict_from_probation() {
  const auto key_hash = probation_.take_above(bound_ / 32);
  ObjectEntry* const entry = key_hash ? table_.objects().at(*key_hash) : nullptr;
  if (entry != nullptr && entry->marks == 0 && !is_large(entry->cells)) {
    table_.generations().drop(*entry);
  }
  return key_hash.has_value();
}

bool Eviction::is_large(const Cells& cells) const {
  return cells.has_directory() && cells.size() > 0 &&
         (!cells.is_complete() || table_.limits().is_large(cells.size(), cells.bytes()));
}

// Frees a little more than it has to, so that most commands find room. If nearly all is dirty, the
// search is in vain. So its length depends on the growth since the last one: about eight
// visits for each object of the usual size.
void Eviction::evict_cells() {
  constexpr int max_spared = 32;  // in a row
  constexpr int max_rounds = 3;
  constexpr std::size_t min_visits = 16;
  const std::size_t before = table_.bytes();
  if (before <= bound_) {
    return;
  }
  const std::size_t growth = before - std::clamp(stuck_at_bytes_, bound_, before);
  const std::size_t object_bytes = before / (table_.objects().size() + 1);
  const std::size_t bytes_per_visit = std::clamp<std::size_t>(object_bytes / 8, 16, 256);
  const std::size_t max_empty_visits = min_visits + growth / bytes_per_visit;
  int ahead = 16;
  const auto goes_on = [&] {
    const std::size_t bytes = table_.bytes();
    return bytes > bound_ || (ahead-- > 0 && bytes > bound_ - bound_ / 128);
  };
  int spared = 0;
  int rounds = 0;
  for (std::size_t empty_visits = 0;
       empty_visits < max_empty_visits && rounds < max_rounds && goes_on();) {
    if (evict_from_probation()) {
      continue;
    }
    ObjectEntry* const entry = table_.objects().seek(hand_);
    if (entry == nullptr) {
      ++rounds;
    } else if (const Outcome outcome = visit(*entry, spared < max_spared);
               outcome == Outcome::evicted) {
      empty_visits = spared = rounds = 0;
    } else if (outcome == Outcome::spared) {
      ++spared;
    } else if (table_.checkpoints().thawing()) {
      table_.checkpoints().thaw(max_spared);
      rounds = 0;
    } else {
      ++empty_visits;
    }
  }
  stuck_at_bytes_ = table_.bytes();
  evicted_bytes_ += before - std::min(before, stuck_at_bytes_);
}

void Eviction::move_hand(const Cells& cells, Cells::Position to) {
  if (cells.is_end(to)) {
    ++hand_.slot;
    next_cell_.reset();
  } else {
    next_cell_ = cells.cell(to).name();
  }
}

// A small object comes back with one read, so it leaves as a whole.
Eviction::Outcome Eviction::visit(ObjectEntry& entry, bool may_spare) {
  const Cells& cells = entry.cells;
  const bool is_large = this->is_large(cells);
  if (!next_cell_) {
    const bool was_used = entry.is_used;
    entry.is_used = false;
    if (was_used && may_spare && !is_large) {
      move_hand(cells, cells.end());
      return Outcome::spared;
    }
    if (entry.marks == 0 && !(was_used && is_large)) {
      table_.generations().drop(entry);
      return Outcome::evicted;
    }
  }
  Cells::Position at{next_cell_ ? cells.lower_bound(*next_cell_).page : 0, 0};
  Outcome outcome = Outcome::dirty;
  if (is_large && may_spare && spare_used_pages(cells, at)) {
    outcome = Outcome::spared;
  } else if (!cells.is_end(at)) {
    outcome = visit_page(entry, at);
  }
  if (outcome == Outcome::evicted && !is_large) {
    entry.is_loaded = false;
  }
  move_hand(cells, at);
  return outcome;
}

// Evicts the clean cells of the page that begins at `at`, and moves `at` behind them.
Eviction::Outcome Eviction::visit_page(ObjectEntry& entry, Cells::Position& at) {
  Generations& generations = table_.generations();
  const Cells& cells = entry.cells;
  const Page& page = cells.page(at.page);
  const bool has_copy =
      entry.has_copy && !(cells.has_directory() && cells.directory().leaves[at.page].is_shared);
  const bool is_in_checkpoint =
      generations.is_frozen(entry) && !has_copy && !mutant("frozen_forgotten") &&
      (cells.page_count() == 1 || (page.tally().marks() & ~generations.live().mark()) != 0);
  if (is_in_checkpoint || !is_worth_evicting(page)) {
    ++at.page;
    return Outcome::dirty;
  }
  Generations::Edit edit(generations, entry);
  const Marks dirty = mutant("frozen_forgotten") ? generations.live().mark() : both_marks;
  for (std::size_t left = page.size(); left > 0; --left) {
    const CellState state = cells.state(at);
    if ((state.marks & dirty) != 0) {
      at = cells.next(at);
      continue;
    }
    at = edit.evict(at);
    if (state.is_outside && table_.bytes() <= bound_) {
      break;  // a page may point to hundreds of megabytes
    }
  }
  return Outcome::evicted;
}

}  // namespace starling::replica
