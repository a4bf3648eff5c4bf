// Writes the cells of a checkpoint file.
#pragma once

#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/tombstone_gc.h"
#include "storage/store.h"

namespace starling::replica {

// Writes cells in the order of their keys, and counts them.
// Runs on: checkpoint thread.
class CheckpointCells {
 public:
  CheckpointCells(CheckpointWriter& writer, const OriginTable& origins, TombstoneGc& gc,
                  CheckpointDone& done)
      : writer_(writer), origins_(origins), gc_(gc), done_(done) {}

  [[nodiscard]] StoreResult<void> write(std::string_view key, CellKind kind,
                                        const CellValue& value) {
    if (is_empty(value)) {
      return write(key, std::string_view());
    }
    if (const auto* totals = std::get_if<OriginTotals>(&value);
        totals != nullptr && totals->has_tombstones()) {
      const CellValue left = gc_.collect(key, *totals);
      return write(key, is_empty(left) ? std::string() : encode_stored(kind, left, origins_));
    }
    stored_.clear();
    append_stored(stored_, kind, value, origins_);
    return write(key, stored_);
  }
  // Writes a cell that is encoded already. Empty bytes delete its row.
  [[nodiscard]] StoreResult<void> write(std::string_view key, std::string_view stored) {
    ++done_.cells;
    if (stored.empty()) {
      return writer_.erase(key);
    }
    done_.bytes += key.size() + stored.size();
    return writer_.put(key, stored);
  }

 private:
  CheckpointWriter& writer_;
  const OriginTable& origins_;
  TombstoneGc& gc_;
  CheckpointDone& done_;
  std::string stored_;  // the cell being written
};

}  // namespace starling::replica
