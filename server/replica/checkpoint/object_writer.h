// Turns the changed cells of objects into rows, in every disk format (decision 0064).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "server/replica/checkpoint/own_rows.h"
#include "server/replica/memtable/stored/stored_object.h"
#include "storage/key_row.h"
#include "storage/store.h"

namespace starling::replica {

// Writes an object either as one key row or as a row for each cell, never as both. It also writes
// the counts of the object and its rows in the deadline index. Objects come in the order of their
// prefixes, and cells in the order of their names. After the first error nothing is written, and
// each later object returns that error.
// Runs on: one thread at a time, off the main thread.
class ObjectWriter {
 public:
  struct Options {
    std::size_t key_row_bytes = 0;  // as Store::key_row_bytes
    // Expiry may have read the deadline index up to this time, and does not return there.
    std::int64_t passed_ms = -1;
  };
  // `base`: the state before the changes; null if it is empty. All must outlive the writer.
  ObjectWriter(CheckpointWriter& file, OwnRows& own_rows, const Snapshot* base,
               const OriginTable& origins, Options options)
      : file_(file), own_rows_(own_rows), base_(base), origins_(origins), options_(options) {}
  // The caller erases all derived rows of the base, and passes every deadline as a change.
  void ignore_derived_rows() { has_derived_rows_ = false; }

  // Takes all cells of an object, with its counter tombstones and removed cells, and returns its
  // new shape. Reads nothing for a small key of known shape, unless the TTL of a field has changed.
  [[nodiscard]] StoreResult<StoredShape> write_whole(std::string_view prefix, StoredShape shape,
                                                     std::span<const StoredCell> cells,
                                                     const Counts& counts, bool has_new_counts);

  // -- an object of which only the changes are known: one `begin`, any `write`, then `end` --
  void begin(std::string_view prefix, StoredShape shape = {});
  // `rows` scans the base, and is at the first row of the object if that has any.
  void begin_at(std::string_view prefix, const RowIterator& rows);
  // For an object whose shape in memory must stay valid. Its cells may only shrink.
  void begin_in_same_shape(std::string_view prefix);
  // `name`: the cell key without the prefix. Empty bytes remove the cell. `before` has its bytes in
  // the base, and may save a read.
  void write(std::string_view name, std::string_view stored,
             std::optional<std::string_view> before = std::nullopt);
  [[nodiscard]] StoreResult<StoredShape> end(const std::optional<Counts>& new_counts);

  [[nodiscard]] const std::string& prefix() const { return prefix_; }
  // The counts of the present object in the base. nullopt: its row of counts has them.
  [[nodiscard]] std::optional<Counts> old_counts() const;
  [[nodiscard]] std::string_view name_of(const StoredCell& cell);  // until the next call
  [[nodiscard]] const StoreResult<void>& status() const { return status_; }
  // The key rows and cell rows that were written or erased, and their size.
  [[nodiscard]] std::uint64_t rows() const { return rows_; }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  enum class Mode : std::uint8_t {
    patch,  // the object keeps its cell rows, and only the changed ones are written
    fold,   // old and changed cells collect in `cells_`, for a key row
    spill,  // they did not fit, and each becomes a cell row
  };

  void reset(std::string_view prefix, StoredShape shape);
  [[nodiscard]] bool fold_whole(std::span<const StoredCell> cells);
  void replace_unreadable(std::span<const StoredCell> cells);
  [[nodiscard]] bool take_key_row(std::string value);
  void take_cell_rows_if_small();
  void add(std::string_view name, std::string_view stored);
  void spill();
  void write_spilled(std::string_view name, std::string_view stored);
  void write_key_row(std::int64_t index_ms, std::string_view counts);
  void follow_deadline(std::string_view name, std::string_view stored,
                       std::optional<std::string_view> before);
  [[nodiscard]] std::int64_t update_index();
  [[nodiscard]] std::int64_t time_of(std::string_view deadline) const;
  [[nodiscard]] std::string read(std::string_view key);
  [[nodiscard]] std::string_view key_of(std::string_view name);
  void write_row(std::string_view name, std::string_view value);

  CheckpointWriter& file_;
  OwnRows& own_rows_;
  const Snapshot* base_;
  const OriginTable& origins_;
  Options options_;
  bool has_derived_rows_ = true;
  StoreResult<void> status_;
  std::uint64_t rows_ = 0;
  std::uint64_t bytes_ = 0;

  // The present object.
  std::string prefix_;
  Mode mode_ = Mode::patch;
  bool keeps_shape_ = false;
  StoredShape old_shape_;
  std::string old_bytes_;   // its key row, or its few cell rows as KeyRowCells
  std::string old_counts_;  // encoded
  KeyRowCells unmerged_;    // the old cells behind the last change
  KeyRowCells old_rows_;    // the cell rows that are neither overwritten nor erased yet
  std::string cells_;
  std::optional<std::int64_t> deadline_ms_;  // of the key; nullopt: that cell has not come

  std::string name_;  // these are reused
  std::string key_;
  std::string value_;
};

}  // namespace starling::replica
