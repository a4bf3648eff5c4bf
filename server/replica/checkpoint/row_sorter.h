// Sorts rows that may not fit into memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/store.h"

namespace starling::replica {

// An external merge sort. A checkpoint file has the replica's own rows behind all cells, so they
// wait here while the cells are written. There may be one for each key of the state.
// If a key comes twice, a put wins over an erase, and the greater value over the smaller one.
// Runs on: one thread at a time, off the main thread.
class RowSorter {
 public:
  // Rows beyond `memory_bytes` go into side files. If that fails, they stay in memory: a full disk
  // must not stop the checkpoint that frees it.
  RowSorter(Store& store, std::size_t memory_bytes)
      : store_(store), memory_bytes_(memory_bytes), spill_at_(memory_bytes) {}

  void put(std::string_view key, std::string_view value) { add(key, put_mark, value); }
  void erase(std::string_view key) { add(key, {}, {}); }
  // Erases the rest of `rows`.
  [[nodiscard]] StoreResult<void> erase_all(RowIterator& rows);
  void clear();

  // The rows in the order of their keys, until the next change. The value of an erase is empty, and
  // that of a put begins with `put_mark`.
  [[nodiscard]] std::unique_ptr<RowIterator> rows() { return merge_from(0); }
  [[nodiscard]] StoreResult<void> write_to(CheckpointWriter& writer);

 private:
  static constexpr std::string_view put_mark = "+";
  struct Slot {
    std::pair<std::uint64_t, std::uint64_t> head;  // the first 16 bytes of the key
    std::size_t offset;                            // in `buffer_`
  };
  struct Run {
    std::unique_ptr<SideFile> file;
    unsigned level;  // how often its rows were merged
  };
  class BufferRows;

  void add(std::string_view key, std::string_view mark, std::string_view value);
  [[nodiscard]] std::pair<std::string_view, std::string_view> row_at(const Slot& slot) const;
  void sort_buffer();
  // Merges the buffer with the runs from this one on.
  [[nodiscard]] std::unique_ptr<RowIterator> merge_from(std::size_t first_run);
  [[nodiscard]] bool spill();

  Store& store_;
  std::size_t memory_bytes_;
  std::size_t spill_at_;
  std::string buffer_;  // bytes(key), bytes(value) for each slot
  std::vector<Slot> slots_;
  std::vector<Run> runs_;  // levels descend
};

}  // namespace starling::replica
