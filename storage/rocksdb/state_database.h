// state/: a RocksDB with cells and meta rows. It accepts only whole checkpoint files (R5.2).
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include <rocksdb/db.h>
#include <rocksdb/options.h>

#include "storage/disk/failpoint.h"
#include "storage/disk/segment_log.h"
#include "storage/rocksdb/background_errors.h"
#include "storage/rocksdb/compaction_room.h"
#include "storage/rocksdb/compaction_trigger.h"
#include "storage/rocksdb/dead_bytes.h"
#include "storage/rocksdb/free_space.h"
#include "storage/rocksdb/full_compaction.h"
#include "storage/rocksdb/state_reader.h"
#include "storage/rocksdb/versions.h"
#include "storage/state_files.h"
#include "storage/store.h"

namespace starling {

// Invariant: the content is the sum of all ingested checkpoints, and the row under `position_key`
// names the last of them. RocksDB's memtable is not used, except for one write in a new database.
// Runs on: `begin_checkpoint` and writers on the checkpoint thread, reads on any thread.
class StateDatabase : public StateReader {
 public:
  struct Options {
    std::shared_ptr<rocksdb::Cache> block_cache;
    std::uint64_t pending_compaction_limit_bytes = 0;
    std::uint64_t file_bytes = 64 << 20;  // approximate size of a table file
    int open_files = 512;
    rocksdb::Env* env = nullptr;  // for disks with faults, in tests
    Failpoint failpoint;
    std::shared_ptr<DamageNotes> damage;
  };

  // W of the state in `path`. Unlike `open`, it deletes no table that the MANIFEST does not name.
  [[nodiscard]] static StoreResult<std::uint64_t> find_position(const std::filesystem::path& path);
  // `incoming` must be on the same file system, so that files can be moved into the database.
  [[nodiscard]] static StoreResult<std::unique_ptr<StateDatabase>> open(
      const std::filesystem::path& path, std::filesystem::path incoming,
      const FreeSpace& free_space, const SegmentLog& log, Options options);
  ~StateDatabase();

  [[nodiscard]] std::uint64_t position() const { return position_; }  // W
  [[nodiscard]] StoreResult<std::optional<std::string>> get(std::string_view key) const;
  // Does not wait for the syncs of an ingestion.
  [[nodiscard]] std::unique_ptr<Snapshot> snapshot(Reach reach) const;
  [[nodiscard]] std::unique_ptr<Snapshot> latest_rows() const;
  [[nodiscard]] std::uint64_t bytes() const;  // of all tables
  void clear_cache() const;
  [[nodiscard]] StoreResult<std::unique_ptr<StateFiles>> link_files() const;
  [[nodiscard]] StoreResult<std::unique_ptr<CheckpointWriter>> begin_checkpoint(
      std::uint64_t position);
  [[nodiscard]] bool stalled() const;
  [[nodiscard]] std::shared_ptr<void> delay_compactions() const { return trigger_.delay(); }
  void compact_after_load();
  // True if a compaction lacks disk space, or will soon. The state must not grow then.
  [[nodiscard]] bool lacks_room() const { return room_->is_short(); }
  // The bytes that the next checkpoints will write, if so many in the log are behind W.
  [[nodiscard]] std::uint64_t checkpoint_bytes(std::uint64_t log_bytes) const;

  // -- a full compaction, on the thread that calls `get` --
  [[nodiscard]] StoreResult<void> begin_full_compaction();
  [[nodiscard]] std::optional<StoreResult<void>> full_compaction_result() const;
  void reclaim_space();

  // -- replacing the state --
  // Opens or creates a state in `folder`, which also holds its checkpoint files. The new object
  // must not outlive this one.
  [[nodiscard]] StoreResult<std::unique_ptr<StateDatabase>> open_beside(
      const std::filesystem::path& folder) const;
  // Like `begin_checkpoint`, but at any position, and however many files wait for a compaction.
  [[nodiscard]] StoreResult<std::unique_ptr<CheckpointWriter>> open_checkpoint(
      std::uint64_t position);
  // Swaps the content of this database with that in `folder`, which must be closed. Fails with
  // `would_block` while there are readers. Runs on: the thread that calls `get`.
  [[nodiscard]] StoreResult<void> exchange_with(const std::filesystem::path& folder);

 private:
  friend class CheckpointFile;

  StateDatabase(const std::filesystem::path& path, std::filesystem::path incoming,
                const FreeSpace& free_space, const SegmentLog& log, Options options);

  [[nodiscard]] rocksdb::Options database_options() const;
  [[nodiscard]] StoreResult<void> open_database();
  void close_database();
  [[nodiscard]] StoreResult<void> leave_sequence_zero();
  [[nodiscard]] StoreResult<void> read_position();
  [[nodiscard]] std::optional<std::uint64_t> position_of(const rocksdb::Snapshot& snapshot) const;
  // Makes all rows of the file and the position visible and durable together, or none of them.
  [[nodiscard]] StoreResult<void> ingest(const std::vector<std::string>& files,
                                         std::uint64_t position, const RowChanges& changes);
  [[nodiscard]] rocksdb::Status add_files(const std::vector<std::string>& files,
                                          std::uint64_t position);

  std::filesystem::path incoming_;
  const FreeSpace& free_space_;
  const SegmentLog& log_;  // its synced position bounds checkpoints: log before state (R5.2)
  Options options_;
  std::shared_ptr<BackgroundErrors> errors_;
  std::shared_ptr<CompactionRoom> room_;
  CompactionTrigger trigger_{*room_, options_.file_bytes, options_.block_cache->GetCapacity()};
  std::shared_ptr<DeadBytes> dead_bytes_ = std::make_shared<DeadBytes>(options_.block_cache);
  std::unique_ptr<rocksdb::Env> env_;
  std::unique_ptr<FullCompaction> full_compaction_;  // the latest one
  std::unique_ptr<FullCompaction> reclamation_;  // of `reclaim_space`, until it has seen the end
  unsigned reclamation_failures_ = 0;            // in a row
  std::chrono::steady_clock::time_point next_reclamation_;
  LargeRows large_rows_;
  // Makes taking a snapshot and reading its log position atomic. An ingestion holds the mutex only
  // at its start and at its end.
  mutable std::mutex snapshot_mutex_;
  mutable std::condition_variable ingestion_ended_;
  std::optional<rocksdb::SequenceNumber> sequence_before_ingestion_;  // while one runs
  bool has_checkpoint_ = false;
  std::atomic<std::uint64_t> position_ = 0;
  std::atomic<bool> writing_ = false;              // only one checkpoint is written at a time
  std::atomic<std::uint64_t> incoming_bytes_ = 0;  // of that checkpoint that are written already
};

}  // namespace starling
