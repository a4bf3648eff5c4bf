// Follows the bytes that deleted rows take on the disk, and deleted tables in the block cache.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include "storage/rocksdb/versions.h"

namespace starling {

// The hashes of the keys of large rows that this process has written. They are few, so a sample of
// all keys would miss them. Runs on: checkpoint thread.
using LargeRows = std::unordered_set<std::size_t>;

// The rows that one checkpoint writes and deletes. A tombstone does not tell the size of its row,
// so this class keeps random samples of the deleted keys (Vitter 1985, algorithm R): one of large
// rows, and one of the others. Runs on: checkpoint thread.
class RowChanges {
 public:
  explicit RowChanges(LargeRows& large_rows) : large_rows_(large_rows) {}

  void note_put(std::string_view key, std::string_view value);
  void note_delete(std::string_view key);

  [[nodiscard]] std::uint64_t deletes() const { return large_.count + others_.count; }
  [[nodiscard]] std::uint64_t put_bytes() const { return put_bytes_; }
  // An estimate, for which it reads the rows of the sample. Call this before the ingestion.
  [[nodiscard]] std::uint64_t deleted_bytes(rocksdb::DB& database) const;

 private:
  struct Deletes {
    std::uint64_t count = 0;
    std::vector<std::string> sample;
  };

  LargeRows& large_rows_;
  std::uint64_t put_bytes_ = 0;
  Deletes large_;
  Deletes others_;
  std::minstd_rand random_;
};

// RocksDB starts compactions by the number and size of files, so the few tombstones of large values
// start none. It also leaves the blocks of deleted tables in the cache until that is full.
// For one database. May be called from any thread.
class DeadBytes final : public rocksdb::EventListener {
 public:
  explicit DeadBytes(std::shared_ptr<rocksdb::Cache> cache) : cache_(std::move(cache)) {}

  // By how many bytes the checkpoint will shrink the data; negative if it grows. Call this before
  // the ingestion, and `add` after it.
  [[nodiscard]] static std::int64_t shrinkage(rocksdb::DB& database, const RowChanges& changes);
  void add(std::int64_t bytes);
  // The share of the state that a compaction would keep, if it would free a large part.
  [[nodiscard]] std::optional<double> live_share(rocksdb::DB& database);
  // A compaction has ended that began with the last call of `live_share`.
  void clear();

  void OnCompactionCompleted(rocksdb::DB* database,
                             const rocksdb::CompactionJobInfo& info) override;

 private:
  const std::shared_ptr<rocksdb::Cache> cache_;
  std::mutex mutex_;                  // for the members below
  std::uint64_t row_bytes_ = 0;       // that a compaction would free
  std::uint64_t new_bytes_ = 0;       // of them, since the last call of `live_share`
  std::uint64_t replaced_bytes_ = 0;  // of tables, since the cache was cleared
};

}  // namespace starling
