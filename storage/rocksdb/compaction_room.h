// The disk space that compactions may take.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include "storage/rocksdb/free_space.h"

namespace starling {

// A compaction writes its result beside its input. RocksDB 7.8 does not ask for free space before
// it, and tries a failed compaction again after a second, without end. On a full disk it would use
// up the reserve, and write as fast as the disk can.
//
// With this class a compaction fails before it uses the reserve. The next one waits until it has a
// chance: the disk has clearly more room, a checkpoint has brought deletes, or much time has
// passed. Other errors of the disk make it wait, too, but less. A full compaction is not necessary,
// so its failure has no effect on later ones, or on writes.
//
// For one database. Compactions call from RocksDB's threads, one at a time; all other calls may
// come from any thread.
class CompactionRoom final : public rocksdb::EventListener {
 public:
  // `database` is the folder of the database.
  CompactionRoom(const FreeSpace& free_space, std::string database)
      : free_space_(free_space), database_(std::move(database)) {}

  // The environment in which the database must run. This object must outlive the result.
  [[nodiscard]] std::unique_ptr<rocksdb::Env> environment(
      const std::shared_ptr<rocksdb::FileSystem>& files);

  // True from the time when a compaction has lacked room until one succeeds or the disk has clearly
  // more room.
  [[nodiscard]] bool is_lacking() const { return lacking_.load(std::memory_order_relaxed); }
  // True if the next compaction may lack room. Clients can write faster than compactions run, so
  // writes must end before one fails. Deletes of a part of the data then suffice to make room.
  [[nodiscard]] bool is_tight() const;
  // True if a compaction has lacked room, or the next one may.
  [[nodiscard]] bool is_short() const { return is_lacking() || is_tight(); }
  // True if the disk has room for so many bytes that are not necessary.
  [[nodiscard]] bool can_spare(std::uint64_t bytes) const;
  // The bytes that the next checkpoint will need. Compactions leave them free.
  // Each write calls this. An ordered store would wait for all cache misses of the write before.
  void expect_checkpoint(std::uint64_t bytes) {
    checkpoint_bytes_.store(bytes, std::memory_order_relaxed);
  }
  // The next compaction may drop more rows than the one before.
  void checkpoint_arrived(rocksdb::DB& database);
  // Finds out how much the next compaction may write. Call this after the database has opened.
  void measure(rocksdb::DB& database);
  // Call `stop` before the database closes, and `start` before it opens.
  void start();
  void stop();

  void OnCompactionBegin(rocksdb::DB* database, const rocksdb::CompactionJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* database,
                             const rocksdb::CompactionJobInfo& info) override;

 private:
  friend class CompactionFiles;
  friend class CompactedFile;
  using Clock = std::chrono::steady_clock;

  // Called before the first file of a compaction. Waits while a compaction has no chance. False:
  // the caller must end this compaction, because its input is out of date.
  [[nodiscard]] bool may_begin();
  // True if a compaction may write `bytes` more.
  [[nodiscard]] bool may_write(std::uint64_t bytes);
  // True if a file may allocate all of its bytes in advance.
  [[nodiscard]] bool may_allocate(std::uint64_t bytes) const;
  void meet_full_disk();
  [[nodiscard]] bool has_chance() const;
  [[nodiscard]] bool has_more_room() const;

  const FreeSpace& free_space_;
  std::string database_;
  std::atomic<bool> lacking_ = false;
  std::atomic<std::uint64_t> checkpoint_bytes_ = 0;
  std::atomic<std::uint64_t> next_bytes_ = 0;     // that the next compaction may write
  std::atomic<std::uint64_t> written_bytes_ = 0;  // by the compaction that is running
  // Files that the last compaction has left. RocksDB deletes them within a second or so.
  std::atomic<std::uint64_t> obsolete_bytes_ = 0;
  std::atomic<Clock::time_point> obsolete_until_ = Clock::time_point();

  std::mutex mutex_;  // for the members below
  std::condition_variable changed_;
  bool stopped_ = false;
  // The compaction that is running.
  bool has_files_ = false;
  bool gives_way_ = false;
  bool is_necessary_ = true;
  Clock::time_point begun_;
  std::uint64_t room_bytes_ = 0;  // free space when it began
  bool lacked_room_ = false;
  bool has_new_rows_ = false;  // a checkpoint has arrived since it began
  // The failed compactions since the last success, and when to try again: if there are new rows,
  // and in any case.
  unsigned failures_ = 0;
  Clock::time_point earliest_;
  Clock::time_point latest_;
};

}  // namespace starling
