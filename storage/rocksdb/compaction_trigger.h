// Chooses how many new files begin a compaction (docs/internals/storage-format.md, "Compactions").
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>

#include <rocksdb/db.h>

#include "storage/rocksdb/compaction_room.h"

namespace starling {

// For one database. May be called from any thread.
class CompactionTrigger {
 public:
  // `file_bytes`: the usual size of a table.
  CompactionTrigger(const CompactionRoom& room, std::uint64_t file_bytes, std::uint64_t cache_bytes)
      : room_(room), file_bytes_(file_bytes), cache_bytes_(cache_bytes) {}

  void after_open(rocksdb::DB& database);
  void before_checkpoint(rocksdb::DB& database);
  // Keeps so many new files from beginning a compaction before `after_checkpoint`. Under the
  // snapshot of their ingestion it would keep the old rows, and a second one would have to follow.
  void postpone(rocksdb::DB& database, std::size_t new_files);
  // `deletes`: among its rows. `has_successor`: the log has records for another checkpoint.
  void after_checkpoint(rocksdb::DB& database, std::uint64_t deletes, bool has_successor);
  // Begins the compaction that has waited for more checkpoints of the load, if there is one.
  void after_load(rocksdb::DB& database);

  // While the result lives, a few more files may arrive before a compaction begins.
  [[nodiscard]] std::shared_ptr<void> delay() const { return delays_; }
  // No checkpoint may begin while more new files wait.
  [[nodiscard]] std::uint64_t max_files() const;

 private:
  void choose(rocksdb::DB& database, bool deletes_go_on);
  void set(rocksdb::DB& database, int files);
  [[nodiscard]] int min() const;
  [[nodiscard]] bool can_wait(const rocksdb::ColumnFamilyMetaData& state);

  const CompactionRoom& room_;
  const std::uint64_t file_bytes_;
  const std::uint64_t cache_bytes_;
  const std::shared_ptr<void> delays_ = std::make_shared<char>();  // each other owner is a delay
  std::atomic<bool> allows_more_files_ = false;                    // see `can_wait`

  std::mutex mutex_;  // for the members below
  int files_ = 0;
  std::chrono::steady_clock::time_point last_checkpoint_;
};

}  // namespace starling
