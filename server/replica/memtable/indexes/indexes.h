// All indexes of the memtable. Derived data: local, never replicated (R4.1).
#pragma once

#include <cstddef>
#include <cstdint>

#include "server/replica/memtable/cells/cell_view.h"
#include "server/replica/memtable/indexes/field_deadlines.h"
#include "server/replica/memtable/indexes/hyperloglog_estimates.h"
#include "server/replica/memtable/indexes/pending_indexes.h"
#include "server/replica/memtable/indexes/position_indexes.h"
#include "server/replica/memtable/indexes/score_indexes.h"

namespace starling::replica {

class MemTable;

// They compete for the same memory. Runs on: main thread.
class Indexes {
 public:
  explicit Indexes(MemTable& table);

  // `cell` has its new value.
  void note_change(const CellKey& key, const CellView& cell);
  void drop(const ObjectKey& object);
  void drop(const RangeTombstone& tombstone);
  // Drops the least recently used indexes until all together have at most `goal` bytes.
  void evict(std::size_t goal);
  [[nodiscard]] std::size_t bytes() const {
    return scores.bytes() + positions.bytes() + field_deadlines.bytes() + estimates.bytes() +
           pending_entries.bytes();
  }

 private:
  std::size_t memory_bytes_;
  std::uint64_t uses_ = 0;

 public:
  ScoreIndexes scores;
  PositionIndexes positions;
  FieldDeadlines field_deadlines;
  HyperLogLogEstimates estimates;
  PendingIndexes pending_entries;
};

}  // namespace starling::replica
