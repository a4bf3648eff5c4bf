// Writes the cells of a checkpoint file.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "server/replica/checkpoint/object_writer.h"
#include "server/replica/checkpoint/tombstone_gc.h"
#include "storage/store.h"

namespace starling::replica {

// An ObjectWriter that also drops counter tombstones: from the cells that it is given, and from the
// stored cells between them.
// Runs on: checkpoint thread.
class CheckpointCells {
 public:
  CheckpointCells(ObjectWriter& writer, const StoredBase& base, TombstoneGc& gc)
      : writer_(writer), base_(base), origins_(base.origins()), gc_(gc) {}

  // See ObjectWriter for these.
  [[nodiscard]] StoreResult<StoredShape> write_whole(std::string_view prefix, StoredShape shape,
                                                     std::span<const StoredCell> cells,
                                                     const Counts& counts, bool has_new_counts);
  void begin(std::string_view prefix, StoredShape shape = {});
  void begin_at(std::string_view prefix, const RowIterator& rows);
  void write(const StoredCell& cell, std::optional<std::string_view> before = std::nullopt);
  void write(const CellName& name, const CellValue& value,
             std::optional<std::string_view> before = std::nullopt);
  [[nodiscard]] StoreResult<StoredShape> end(const std::optional<Counts>& new_counts);

  // Drops the tombstones of the objects below `prefix`. Those of rows with this prefix wait for the
  // next checkpoint. Call this between two objects.
  [[nodiscard]] StoreResult<void> collect_up_to(std::string_view prefix);

 private:
  void collect_objects_below(std::string_view bound);
  void collect_cells_below(std::string_view bound);
  [[nodiscard]] std::optional<std::string> collected(std::string_view prefix,
                                                     const StoredCell& cell);
  [[nodiscard]] std::string encode_collected(std::string_view key, CellKind kind,
                                             const OriginTotals& totals);

  ObjectWriter& writer_;
  const StoredBase& base_;
  const OriginTable& origins_;
  TombstoneGc& gc_;
  std::string stored_;  // reused
};

}  // namespace starling::replica
