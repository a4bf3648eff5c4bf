// Finds the entries that may cause a conflict, and compares the cells that they write.
#pragma once

#include <set>
#include <vector>

#include "server/replica/checkpoint/jobs.h"
#include "server/replica/state_machine/applied_state.h"
#include "server/replica/state_machine/json_conflicts.h"

namespace starling::replica {

// Fills the conflict journal.
// Invariant: a losing write that a client may have read is recorded before an entry overwrites it.
// Runs on: main thread.
class ConflictDetector {
 public:
  ConflictDetector(AppliedState& state, const ConflictJournal::Limits& limits)
      : state_(state), journal_(limits) {}

  // -- recovery --
  // Loads the journal from the disk. Call `clear` first if it has been in use.
  [[nodiscard]] StoreResult<void> restore(const Store& store);
  void clear() { journal_ = ConflictJournal(journal_.limits()); }
  void end_replay();

  void before_apply(const Entry& entry) {
    if (state_.memtable.generations().any_undecided()) {
      compare_undecided_cells(entry);
    }
  }
  // `is_concurrent`: the writer had not seen all writes that were applied before the entry.
  void after_apply(const Entry& entry, bool is_concurrent) {
    if (is_concurrent) {
      compare_written_cells(entry);
      json_.check_entry(entry);
    } else {
      json_.clear_cache();
    }
  }
  // Looks for conflicts in cells whose values a state transfer has joined.
  void compare_cells(const std::vector<CellKey>& cells);
  void end_tick() { json_.clear_cache(); }
  // Adds the conflicts that the checkpoint job has found on the disk.
  void checkpoint_done(const CheckpointDone& done);

  [[nodiscard]] ConflictJournal& journal() { return journal_; }
  [[nodiscard]] const ConflictJournal& journal() const { return journal_; }
  [[nodiscard]] OrphanSweep& orphans() { return orphans_; }

 private:
  void compare_undecided_cells(const Entry& entry);
  void compare_written_cells(const Entry& entry);
  // These compare single cells, and add the keys that may have several types to `mixed`. Comparing
  // the types walks a key, so the caller does that once for each key.
  using MixedKeys = std::set<ObjectKey>;
  void note_undecided(const ObjectKey& object, MixedKeys& mixed);
  void note_undecided(const CellKey& key, MixedKeys& mixed);
  void look_for_conflicts(const CellKey& key, MixedKeys& mixed);
  void compare_values_of(const CellKey& key);
  void compare_types(const ObjectKey& object);

  AppliedState& state_;
  ConflictJournal journal_;
  OrphanSweep orphans_;
  JsonConflicts json_{state_.memtable, journal_, orphans_};
  bool replay_left_undecided_ = false;  // until the next checkpoint
};

}  // namespace starling::replica
