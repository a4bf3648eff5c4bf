// Everything by which memory is ahead of the disk: changed objects and range tombstones.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "server/replica/memtable/cells/cell_editor.h"
#include "server/replica/memtable/generation.h"
#include "server/replica/memtable/object_table.h"
#include "storage/store.h"

namespace starling::replica {

// Changes go to the *live* generation. The one before it is *frozen* while a checkpoint writes it;
// `Checkpoints` moves them on. Runs on: main thread.
class Generations {
 public:
  Generations(ObjectTable& objects, PagePool& pages) : objects_(objects), pages_(pages) {}

  [[nodiscard]] Generation& live() { return live_; }
  [[nodiscard]] const Generation& live() const { return live_; }
  [[nodiscard]] FrozenMemTable* frozen() const {
    return frozen_.get();
  }  // null: no checkpoint runs
  // The marks of the changes that the disk may lack.
  [[nodiscard]] Marks dirty_marks() const { return frozen_ ? both_marks : live_.mark(); }
  // The number of the oldest generation that a snapshot lacks. A checkpoint may be ingested before
  // the main thread is told.
  [[nodiscard]] std::uint32_t first_missing_in(const Snapshot& snapshot) const {
    return live_.number() - (frozen_ && snapshot.position() != frozen_->position ? 1 : 0);
  }

  // -- objects --
  [[nodiscard]] bool is_live(const ObjectEntry& entry) const {
    return (entry.marks & live_.mark()) != 0;
  }
  [[nodiscard]] bool is_frozen(const ObjectEntry& entry) const {
    return frozen_ && (entry.marks & ~live_.mark()) != 0;
  }
  // Null if the object is not frozen.
  [[nodiscard]] const ObjectChanges* frozen_changes(const ObjectEntry& entry) const {
    return !is_frozen(entry) ? nullptr
           : is_live(entry)  ? entry.changes().older.get()
                             : &entry.changes();
  }
  // The running checkpoint has passed the objects below this key hash. Frees their frozen pages.
  void release_below(std::uint64_t key_hash);
  // True if the `cells` of these frozen changes may be gone. The cells of the entry keep their
  // marks, so a failure of the checkpoint loses nothing. `KeyCounts` needs the frozen cells if
  // only they can tell whether the object exists.
  [[nodiscard]] bool is_released(const ObjectChanges& frozen) const {
    return frozen.key_hash < released_below_ && frozen.exists != Presence::unknown;
  }
  // Requires that the object is not live yet.
  void enter(ObjectEntry& entry, std::uint64_t key_hash, Presence existed);
  // Notes the rows that a read has found, unless a checkpoint may change them unnoticed.
  void note_shape(ObjectEntry& entry, const ObjectKey& object, StoredShape shape);
  // Takes a clean object out of memory.
  void drop(ObjectEntry& entry);
  // Drops an object that was made and deleted since the last checkpoint, and returns true. A walk
  // over all keys does this, so that the next one need not pass over it. A delete does not, because
  // the next command for this key would read the disk.
  bool drop_if_gone(ObjectEntry& entry);
  // The number of keys of which memory has a visible cell.
  [[nodiscard]] std::int64_t keys_in_memory(std::uint8_t db) const { return keys_in_memory_[db]; }

  // The only way to change the cells of an entry. An entry has one at a time.
  class Edit : public CellEditor {
   public:
    Edit(Generations& generations, ObjectEntry& entry);
    Edit(const Edit&) = delete;
    Edit& operator=(const Edit&) = delete;
    ~Edit();

   private:
    Generations& generations_;
    ObjectEntry& entry_;
    Cells before_;
    bool was_visible_;
  };

  // -- range tombstones --
  [[nodiscard]] RangeTombstones& tombstones() { return tombstones_; }  // of the live generation
  [[nodiscard]] const RangeTombstones& tombstones() const { return tombstones_; }
  [[nodiscard]] bool has_range_tombstone(const ObjectKey& object) const {
    return tombstones_.cover(object) || (frozen_ && frozen_->tombstones.cover(object));
  }
  void apply_tombstones(const ObjectKey& object, CellValue& value) const;
  // True if the disk has no live register that memory lacks. Writes that follow a range tombstone
  // leave memory no sooner than it does.
  [[nodiscard]] bool are_stored_registers_killed(const ObjectKey& object) const {
    return tombstones_.kill_everything(object) ||
           (frozen_ && frozen_->tombstones.kill_everything(object));
  }

  // -- the ops before the live generation --
  // Notes the ops that the state has, before the first change.
  void set_stored_ops(const VersionVector& ops) { older_ops_ = ops; }
  // While several nodes take writes, hardly any context covers all ops. But most cover these, and
  // so every register on disk.
  [[nodiscard]] bool covers_older_ops(const VersionVector& context) const;

  // -- conflicts (conflict_finder.h) --
  // Notes that a write to this object may conflict with a cell that is only on disk. The next
  // checkpoint decides (R4.2). Does nothing unless the object is live.
  void leave_undecided(const ObjectKey& object);
  [[nodiscard]] bool any_undecided() const {
    return live_.has_undecided || (frozen_ && frozen_->changes.has_undecided);
  }
  [[nodiscard]] bool is_undecided(const ObjectKey& object) const;
  // The names of the dirty cells of an undecided object; empty for other objects. Frozen cells are
  // included, because their checkpoint may fail.
  [[nodiscard]] std::vector<CellName> undecided(const ObjectKey& object) const;
  // The undecided objects of a database, or of all databases. Visits every dirty object.
  [[nodiscard]] std::vector<ObjectKey> undecided(std::optional<std::uint8_t> db) const;

  // -- for `Checkpoints` --
  // Requires that only the live generation has marks.
  std::shared_ptr<const FrozenMemTable> freeze(std::uint64_t position,
                                               const VersionVector& applied);
  [[nodiscard]] std::shared_ptr<FrozenMemTable> take_frozen() { return std::move(frozen_); }

 private:
  [[nodiscard]] PagePool::Retired* retired_of(const ObjectEntry& frozen) const;

  ObjectTable& objects_;
  PagePool& pages_;
  Generation live_{1};
  RangeTombstones tombstones_;
  std::shared_ptr<FrozenMemTable> frozen_;
  std::uint64_t released_below_ = 0;  // a key hash of the frozen generation
  std::optional<VersionVector> older_ops_;
  std::array<std::int64_t, 256> keys_in_memory_{};
};

inline Generations::Edit::Edit(Generations& generations, ObjectEntry& entry)
    : CellEditor(entry.cells, generations.pages_,
                 generations.is_frozen(entry) ? generations.retired_of(entry) : nullptr),
      generations_(generations),
      entry_(entry),
      before_(entry.cells),
      was_visible_(before_.tally().visible > 0) {
  if (generations.is_frozen(entry) && !entry.has_copy) {
    leave_to_checkpoint(generations.frozen_->changes.mark());
    entry.has_copy = true;
  }
}

inline Generations::Edit::~Edit() {
  if (entry_.cells != before_ && generations_.is_live(entry_)) {
    entry_.changes().cells = entry_.cells;
  }
  if (was_visible_ != (entry_.cells.tally().visible > 0)) {
    generations_.keys_in_memory_[entry_.db()] += was_visible_ ? -1 : 1;
  }
}

}  // namespace starling::replica
