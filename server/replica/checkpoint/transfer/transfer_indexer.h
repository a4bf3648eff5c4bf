// Writes the cells that a state transfer changes, and their derived rows (R4.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/checkpoint/object_writer.h"
#include "server/replica/checkpoint/own_rows.h"

namespace starling::replica {

// A peer sends only cells. The indexer writes each one that changes, in the order of their keys,
// and makes the rows for counts, deadlines and counter tombstones. So no checkpoint has to read the
// whole state after a transfer.
// Runs on: one thread at a time, off the main thread.
class TransferIndexer {
 public:
  // `base`: the state before the changes, whose cells `origins` decodes; null for a copy. All must
  // outlive the indexer.
  TransferIndexer(Store& store, CheckpointWriter& file, std::size_t sort_bytes,
                  const Snapshot* base, const OriginTable& origins);

  // The value of a row in the base, until the next call; empty if it has none. Call this before
  // `write` for that row, unless the transfer is a copy.
  [[nodiscard]] std::string_view read(std::string_view row, const CellKey& key);
  // `stored` has the bytes of `now`, and is empty for an empty cell.
  [[nodiscard]] StoreResult<void> write(std::string_view row, const CellKey& key,
                                        const CellValue& before, const CellValue& now,
                                        std::string_view stored);
  // For the other rows that lie behind the cells.
  [[nodiscard]] OwnRows& rows() { return rows_; }
  // Writes all these rows and finishes the file. Fails if any read has failed.
  [[nodiscard]] StoreResult<void> finish();

 private:
  struct Object {
    std::string prefix;
    std::uint8_t db = 0;
    bool has_rows = false;           // in the base
    std::size_t visible_before = 0;  // among the cells that change
    std::size_t visible_now = 0;
    std::optional<Counts> counts{};  // once an item has come or gone
  };

  void move_to(std::string_view row, const ObjectKey& object);
  void count(std::string_view row, const CellName& name, bool is_visible);
  [[nodiscard]] bool has_register(const CellName& name);
  [[nodiscard]] bool is_visible_in_base(const CellName& name);
  [[nodiscard]] bool is_visible_row(CellKind kind, std::string_view stored) const;
  [[nodiscard]] bool has_other_cells();
  void forget_registers();
  void end_object();
  // Notes an error for `finish`, and returns an empty value instead.
  template <typename T>
  T value_of(StoreResult<T> result);

  CheckpointWriter& file_;
  const Snapshot* base_;
  const OriginTable& origins_;
  std::unique_ptr<RowIterator> base_cells_;
  std::unique_ptr<RowIterator> other_cells_;  // a second scan, for `has_other_cells`
  std::unique_ptr<RowIterator> base_counts_;
  OwnRows rows_;
  ObjectWriter writer_;
  std::string_view last_read_;
  std::map<std::uint8_t, std::int64_t> key_change_;  // by database
  StoreResult<void> status_;

  Object object_;
  // A field with a register and increments counts once. All registers of an object come before its
  // increments, so those that came or went wait here.
  RowSorter registers_;
  std::unique_ptr<RowIterator> next_register_;
};

}  // namespace starling::replica
