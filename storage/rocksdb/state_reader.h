// Reads rows from an open RocksDB that holds a state.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <rocksdb/db.h>
#include <rocksdb/options.h>

#include "storage/rocksdb/versions.h"
#include "storage/store.h"

namespace starling {

// The store's row that holds W: version byte, then W as u64 big endian.
inline constexpr std::string_view position_key{"\xFF\xFF\x00W", 4};
inline constexpr std::uint8_t position_row_version = 0;

// `memory`: a row that is neither in the block cache nor in the page cache is the error
// `would_block`.
enum class Reach : std::uint8_t { disk, memory };

// The options that every database with a state needs, whether it is written or only read.
[[nodiscard]] rocksdb::Options state_options(std::shared_ptr<rocksdb::Cache> block_cache);

// The part that the state of a node and a folder with its files have in common.
// Runs on: any thread.
class StateReader {
 public:
  // The lookups of a row and the seeks of an iterator so far, including those that did not wait.
  [[nodiscard]] std::uint64_t searches() const { return searches_; }

 protected:
  friend class StateRows;
  friend class StateSnapshot;

  StateReader(std::string where, std::shared_ptr<DamageNotes> damage)
      : where_(std::move(where)), damage_(std::move(damage)) {}

  [[nodiscard]] StoreResult<std::optional<std::string>> read_row(
      std::string_view key, const rocksdb::ReadOptions& read) const;
  // The row of W. A state without a checkpoint has none.
  [[nodiscard]] StoreResult<std::optional<std::uint64_t>> stored_position(
      const rocksdb::Snapshot* snapshot) const;
  // `row` is the key that was read, or at which the scan began.
  [[nodiscard]] StoreError read_error(const rocksdb::Status& status, std::string_view what,
                                      std::string_view row) const;
  [[nodiscard]] std::string doing(std::string_view what) const;
  void count_search() const { searches_.fetch_add(1, std::memory_order_relaxed); }

  std::string where_;
  std::shared_ptr<DamageNotes> damage_;
  std::unique_ptr<rocksdb::DB> database_;
  mutable std::atomic<std::uint64_t> readers_ = 0;  // snapshots and iterators
  mutable std::atomic<std::uint64_t> searches_ = 0;
};

}  // namespace starling
