// The state on disk before a checkpoint.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/checkpoint/object_cache.h"
#include "server/replica/memtable/range_tombstones.h"
#include "server/replica/memtable/stored/merged_cells.h"
#include "storage/store.h"

namespace starling::replica {

// The stored cells with which the frozen cells are joined (R4.2): a snapshot at W, read with the
// range tombstones that end with this checkpoint. Bytes that do not decode are quarantined: they
// stay on disk, show nothing, and reads report them (R3.8).
// Runs on: checkpoint thread.
class StoredBase {
 public:
  // `tombstones` must outlive this object.
  StoredBase(const Store& store, const std::vector<Origin>& origins,
             const RangeTombstones& tombstones);

  [[nodiscard]] const Snapshot& snapshot() const { return *snapshot_; }
  [[nodiscard]] const OriginTable& origins() const { return origins_; }
  [[nodiscard]] const RangeTombstones& tombstones() const { return tombstones_; }

  // Reads the rows of an object ahead, if they are few.
  void prefetch(const std::string& prefix) { cache_.load(*snapshot_, prefix); }
  // Null if the object was not read ahead.
  [[nodiscard]] const RowIterator* prefetched(std::string_view prefix) const {
    return cache_.move_to(prefix) ? &cache_ : nullptr;
  }
  // The rows from an object on, until the next read. Unless they were prefetched, they come from
  // `scan`, which this function opens or moves forward.
  [[nodiscard]] RowIterator& rows_of(const std::string& prefix,
                                     std::unique_ptr<RowIterator>& scan) const;

  // A cell at W, before range tombstones are applied. Empty if there is no such cell, or if it does
  // not decode.
  [[nodiscard]] StoreResult<CellValue> cell(const std::string& key, CellKind kind) const;
  // The cell after `change`, if there is one. `stored` has the bytes of its row, if there is one.
  // nullopt if these bytes are needed and do not decode.
  [[nodiscard]] std::optional<CellValue> joined(const ObjectKey& object, const CellName& name,
                                                const std::optional<CellView>& change,
                                                const std::optional<std::string>& stored) const;
  // nullopt, too, if the key of the cell does not decode.
  [[nodiscard]] std::optional<CellValue> joined(const ObjectKey& object,
                                                const MergedCell& cell) const;
  // The same, with a read of the row if it is needed.
  [[nodiscard]] StoreResult<std::optional<CellValue>> read(
      const ObjectKey& object, const CellName& name, const std::optional<CellView>& change) const;

 private:
  [[nodiscard]] StoreResult<std::optional<std::string>> get(std::string_view key) const;

  std::unique_ptr<Snapshot> snapshot_;
  mutable ObjectCache cache_;
  OriginTable origins_;
  const RangeTombstones& tombstones_;
};

}  // namespace starling::replica
