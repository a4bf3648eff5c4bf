#include "server/replica/memtable/checkpoints.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "crdt/mutants.h"
#include "server/replica/base/prefetch.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

bool Checkpoints::dirty() const {
  const Generations& generations = table_.generations();
  return !generations.live().objects.empty() || !generations.tombstones().empty();
}

std::size_t Checkpoints::dirty_bytes() const { return table_.generations().live().bytes(); }

bool Checkpoints::freezing() const { return table_.generations().frozen() != nullptr; }

// A checkpoint also holds the clean cells that share a page with a frozen one.
bool Checkpoints::full(std::size_t others) const {
  const std::size_t quarter = table_.limits().memory_bytes / 4;
  const FrozenMemTable* const frozen = table_.generations().frozen();
  return dirty_bytes() + (frozen ? frozen->changes.bytes() : 0) + others > 3 * quarter ||
         (frozen && table_.pages().bytes() + table_.objects().bytes() > 4 * quarter + quarter / 2);
}

std::size_t Checkpoints::bytes() const {
  const FrozenMemTable* const frozen = table_.generations().frozen();
  return table_.generations().live().own_bytes() +
         (frozen ? frozen->changes : written_).own_bytes();
}

std::shared_ptr<const FrozenMemTable> Checkpoints::freeze(std::uint64_t position,
                                                          const VersionVector& applied) {
  STARLING_CHECK(!freezing());
  thaw(SIZE_MAX);
  dead_cells_passed_ = 0;
  table_.key_counts().freeze();
  if (!mutant("scan_of_old_state")) {
    table_.scan_cursors().clear();
  }
  table_.expiry_queue().checkpoint_begins();
  return table_.generations().freeze(position, applied);
}

void Checkpoints::done(bool ingested) {
  Generations& generations = table_.generations();
  const std::shared_ptr<FrozenMemTable> frozen = generations.take_frozen();
  table_.pages().free_retired();
  table_.expiry_queue().checkpoint_done(ingested, table_.garbage());
  table_.eviction().note_clean_cells();
  if (ingested) {
    if (mutant("sweep_old_cut")) {
      generations.tombstones() = {};  // the cut that was swept is older than they are
    }
    written_ = std::move(frozen->changes);
    written_.keys.clear();
    written_.uncounted_bytes = 0;
    return;
  }
  for (const ObjectChanges& object : frozen->changes.objects) {
    if (object.entry != nullptr) {
      back_to_live(object, frozen->changes.mark());
    }
  }
  generations.tombstones().add(frozen->tombstones);
  table_.key_counts().unfreeze(frozen->changes);
}

// Joins the changes that a checkpoint has not written with those that came since.
void Checkpoints::back_to_live(const ObjectChanges& frozen, Marks mark) {
  Generations& generations = table_.generations();
  Generation& live = generations.live();
  ObjectEntry& entry = *frozen.entry;
  if (!generations.is_live(entry)) {
    generations.enter(entry, frozen.key_hash, Presence::unknown);
  }
  leave(frozen, mark, mutant("shape_of_failed_checkpoint") ? frozen.shape.get() : StoredShape());
  if (frozen.is_undecided) {
    generations.leave_undecided(entry.object());
  }
  Generations::Edit edit(generations, entry);
  const Cells& cells = entry.cells;
  for (auto at = cells.next_marked({}, mark); !cells.is_end(at); at = cells.next_marked(at, mark)) {
    CellState state = cells.state(at);
    if (state.marks == mark) {
      live.add_bytes(Generation::bytes_of(cells.cell(at)));
    } else if (!mutant("stale_stored_counts")) {
      state.was = Presence::unknown;
    }
    state.marks = mutant("frozen_marks_cleared") ? state.marks & live.mark() & both_marks
                                                 : live.mark() & both_marks;
    edit.set_state(at, state);
  }
}

// Takes an object out of the generation before the live one.
void Checkpoints::leave(const ObjectChanges& changes, Marks mark, StoredShape shape) {
  ObjectEntry& entry = *changes.entry;
  entry.marks = entry.marks & ~mark & both_marks;
  entry.has_copy = false;
  if (entry.marks == 0) {
    entry.set_shape(shape);
  } else {
    entry.changes().older = nullptr;
    entry.changes().shape = PackedShape(shape);
  }
  table_.element_counts().drop_void_recount(entry, table_.generations().live().number());
}

void Checkpoints::thaw(std::size_t cells) {
  constexpr std::size_t ahead = 16;
  auto& objects = written_.objects;
  for (std::size_t done = 0; done < cells && !objects.empty(); ++done) {
    if (objects.size() > ahead) {
      const ObjectChanges& later = objects[ahead];
      prefetch_object(&objects[std::min(2 * ahead, objects.size() - 1)]);
      prefetch_line(later.entry.get());
      prefetch_line(later.cells.address());
    }
    if (const ObjectChanges& object = objects.front(); object.entry != nullptr) {
      done += thaw_cells(*object.entry, cells - done);
      if ((object.entry->cells.tally().marks() & written_.mark()) != 0) {
        continue;
      }
      // The sweep of a flush may change the rows of an object that it has not made dirty.
      const bool is_flushed = table_.generations().tombstones().any_wide_over(object.entry->db());
      leave(object, written_.mark(), is_flushed ? StoredShape() : object.shape.get());
      tidy(*object.entry);
    }
    objects.pop_front();
    thawed_pages_ = 0;
  }
}

// A partial cell leaves, because the disk has it whole. Returns the number of thawed cells.
std::size_t Checkpoints::thaw_cells(ObjectEntry& entry, std::size_t max_count) {
  Generations::Edit edit(table_.generations(), entry);
  const Cells& cells = entry.cells;
  const Marks mark = written_.mark();
  std::size_t done = 0;
  auto at = cells.next_marked({thawed_pages_, 0}, mark);
  for (; done < max_count && !cells.is_end(at); ++done, at = cells.next_marked(at, mark)) {
    CellState state = cells.state(at);
    state.marks = mutant("evict_dirty") ? 0 : state.marks & ~mark & both_marks;
    if (state.marks == 0 && state.is_partial) {
      at = edit.evict(at);
    } else if (state.marks == 0 && !state.is_visible && cells.cell(at).is_empty() &&
               state.follows_gap == cells.has_gap_before(cells.next(at))) {
      at = edit.erase(at);
    } else {
      edit.set_state(at, state);
    }
  }
  thawed_pages_ = cells.is_end(at) ? 0 : at.page;
  return done;
}

// Drops an object that nobody here has read, or that has no value. There may be any number of
// deleted counters, and reads rarely need their tombstones.
void Checkpoints::tidy(ObjectEntry& entry) {
  const bool is_unread = !entry.is_loaded && !entry.cells.is_complete();
  if (entry.marks == 0 && (is_unread || entry.cells.existence() == Presence::absent)) {
    table_.generations().drop(entry);
  }
}

}  // namespace starling::replica
