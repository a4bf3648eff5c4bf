// The part of a checkpoint that reads whole objects.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "server/replica/checkpoint/checkpoint_cells.h"
#include "server/replica/checkpoint/derived_rows.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/stored_base.h"
#include "server/replica/checkpoint/tombstone_gc.h"
#include "server/replica/memtable/cells/dirty_cells.h"

namespace starling::replica {

// Each range goes from its first key to the key behind its last one.
using KeyRanges = std::vector<std::pair<std::string, std::string>>;
[[nodiscard]] KeyRanges all_cells();
// The ranges of rows that range tombstones cover. The tombstones end with this checkpoint (R3.6).
// Sorted and disjoint.
[[nodiscard]] KeyRanges ranges_under(const RangeTombstones& tombstones);

// Deletes the rows that range tombstones have killed, and derives the counts and indexes of these
// objects again.
// Runs on: checkpoint thread.
class CheckpointSweep {
 public:
  CheckpointSweep(const StoredBase& base, CheckpointCells& cells, TombstoneGc& gc,
                  DerivedRows& derived, CheckpointDone& done)
      : base_(base), cells_(cells), gc_(gc), derived_(derived), done_(done) {}

  // Merges the stored and the frozen cells of one object. `rows` must be at the first row of the
  // object, if it has any, and ends behind its last one.
  [[nodiscard]] StoreResult<void> sweep(const ObjectKey& object, const std::string& prefix,
                                        const DirtyCells& frozen, RowIterator& rows);

 private:
  [[nodiscard]] bool is_visible(const std::optional<CellName>& name,
                                const std::string& stored) const;
  [[nodiscard]] StoreResult<void> count(const ObjectKey& object, const DirtyCells& frozen,
                                        const CellName& name, const CellValue& value,
                                        Counts& counts) const;

  const StoredBase& base_;
  CheckpointCells& cells_;
  TombstoneGc& gc_;
  DerivedRows& derived_;
  CheckpointDone& done_;
};

}  // namespace starling::replica
