// The bounds of the memtable. Tests set smaller ones.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace starling::replica {

struct MemTableLimits {
  std::uint64_t memory_bytes = 256u << 20;
  // An object with more stored rows than this is never loaded as a whole.
  std::size_t whole_object_rows = 4096;
  // A kill of an object with more cells in memory than this does not look at each of them.
  std::size_t wholesale_cells = 1000;
  std::size_t backfill_cells = 1024;     // of one step
  std::size_t command_bytes = 1u << 30;  // the working memory of one command
  std::size_t page_cells = 128;          // at least 2

  // Indexes may keep half of the memtable. A larger one lives as long as its command.
  [[nodiscard]] constexpr std::size_t max_index_bytes() const {
    return memory_bytes / 2 + command_bytes;
  }

  // True if an object is not loaded as a whole, after its first `rows` rows with `bytes` bytes.
  // If several objects of many bytes do not fit into memory together, each write would read one
  // again.
  [[nodiscard]] constexpr bool is_large(std::size_t rows, std::size_t bytes) const {
    constexpr std::size_t few_rows = 16;
    constexpr std::size_t many_bytes = 1u << 20;
    constexpr std::size_t rows_of_string = 3;
    return rows > whole_object_rows || (rows > few_rows && bytes > many_bytes) ||
           (rows > rows_of_string && bytes > 4 * many_bytes);
  }

  // A walk over so many cells is cheaper than an index.
  [[nodiscard]] constexpr std::size_t unindexed_cells() const {
    return std::min<std::size_t>(24, whole_object_rows);
  }
};

}  // namespace starling::replica
