// Deletes the tombstones of counters, some in each checkpoint (R9).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/version_vector.h"
#include "server/replica/checkpoint/row_sorter.h"
#include "server/replica/checkpoint/stored_base.h"

namespace starling::replica {

// Finds counter tombstones that no member needs any more, and removes them from the cells that the
// checkpoint writes. It also updates the rows that say where tombstones are (counter_tombstones.h).
// Stable tombstones of remove-wins sets are only listed, for the RemovalCollector.
// Runs on: checkpoint thread.
class TombstoneGc {
 public:
  // `stable`: the ops that every member has on its disk. Tombstones of resets in it can go. All
  // arguments must outlive this object.
  TombstoneGc(const StoredBase& base, const VersionVector& stable, RowSorter& rows)
      : base_(base), stable_(stable), rows_(rows) {}

  // Looks for tombstones from this cell key on, in a limited number of cells.
  [[nodiscard]] StoreResult<void> find(const std::string& from);
  struct Cell {
    std::string key;
    CellKind kind;
    CellValue value;  // without the tombstones that can go
  };
  [[nodiscard]] bool has_found() const { return next_ < found_.size(); }
  [[nodiscard]] std::string_view next_key() const { return found_[next_].key; }
  // The next found cell with a key below `end`, which the checkpoint must write again. Null if
  // there is none.
  [[nodiscard]] const Cell* next_below(std::string_view end);
  // Skips the found cells with this prefix until the next checkpoint, because they may have
  // changed.
  void pass_over(std::string_view prefix);

  // Returns the totals without the tombstones that can go.
  [[nodiscard]] OriginTotals collect(std::string_view key, const OriginTotals& totals);
  // Records that a cell has tombstones.
  void note(std::string_view key);

  [[nodiscard]] std::vector<CellKey> take_removals() { return std::move(removals_); }
  [[nodiscard]] bool any_left() const { return any_left_; }
  // Where the next checkpoint continues.
  [[nodiscard]] const std::string& next_from() const { return next_from_; }

 private:
  const StoredBase& base_;
  const VersionVector& stable_;
  RowSorter& rows_;
  std::vector<Cell> found_;  // by key
  std::size_t next_ = 0;
  std::vector<CellKey> removals_;
  bool any_left_ = false;
  std::string next_from_;
};

}  // namespace starling::replica
