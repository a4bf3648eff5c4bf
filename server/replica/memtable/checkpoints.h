// The memtable's side of a checkpoint (R5.2).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "server/replica/memtable/generation.h"

namespace starling::replica {

class MemTable;

// Freezes the live generation, and makes its cells clean or dirty again when the checkpoint has
// ended. A part of the memtable. Runs on: main thread.
class Checkpoints {
 public:
  explicit Checkpoints(MemTable& table) : table_(table) {}

  // -- when to begin --
  [[nodiscard]] bool dirty() const;
  [[nodiscard]] std::size_t dirty_bytes() const;
  // True if writes must wait for a checkpoint, because eviction frees only clean cells. `others`:
  // the bytes outside of the memtable that wait for the checkpoint, too.
  [[nodiscard]] bool full(std::size_t others) const;
  // A walk has passed a removed cell, or a row that a range tombstone hides.
  void note_dead_cell() { ++dead_cells_passed_; }
  // True if walks have lost so much time with these that a checkpoint costs less.
  [[nodiscard]] bool has_slow_walks() const { return dead_cells_passed_ > 2'000'000; }

  // Hands the changes since the last freeze to a checkpoint: all of the log up to `position`, which
  // gives the ops `applied`. It visits none of them.
  std::shared_ptr<const FrozenMemTable> freeze(std::uint64_t position,
                                               const VersionVector& applied);
  [[nodiscard]] bool freezing() const;
  // The job has ended. Its cells are on disk now, or still dirty if it failed.
  void done(bool ingested);
  // Takes the mark off about so many cells that the last checkpoint has written, and drops the
  // empty and partial ones. The next freeze does the rest.
  void thaw(std::size_t cells);
  [[nodiscard]] bool thawing() const { return !written_.objects.empty(); }

  // Every member has these ops on its disk (R9.2).
  void note_stable(const VersionVector& stable) { stable_.join(stable); }
  [[nodiscard]] const VersionVector& stable() const { return stable_; }

  // The memory of all generations, without entries and pages.
  [[nodiscard]] std::size_t bytes() const;

 private:
  void back_to_live(const ObjectChanges& frozen, Marks mark);
  [[nodiscard]] std::size_t thaw_cells(ObjectEntry& entry, std::size_t max_count);
  void leave(const ObjectChanges& changes, Marks mark, StoredShape shape);
  void tidy(ObjectEntry& entry);

  MemTable& table_;
  Generation written_{0};                // the part that is not thawed yet
  std::size_t thawed_pages_ = 0;         // of its first object; a hint
  std::uint64_t dead_cells_passed_ = 0;  // since the last freeze
  VersionVector stable_;
};

}  // namespace starling::replica
