#include "storage/rocksdb/compaction_trigger.h"

#include <algorithm>
#include <string>
#include <utility>

#include <rocksdb/metadata.h>

namespace starling {
namespace {

constexpr int usual_trigger = 4;      // the default of RocksDB
constexpr int more_level0_files = 8;  // before a compaction and before a stall, if it can wait
constexpr std::uint64_t many_deletes = 4096;

// True if the new files delete a large part of all rows. Scans pass over their tombstones one by
// one, and an idle node writes no more files. While the deletes go on, a compaction would write
// rows that the next checkpoints delete. So it then waits until half of the rows are gone.
bool has_many_tombstones(rocksdb::DB& database, const rocksdb::ColumnFamilyMetaData& state,
                         bool deletes_go_on) {
  std::uint64_t tombstones = 0;
  for (const rocksdb::SstFileMetaData& file : state.levels.front().files) {
    tombstones += file.being_compacted ? 0 : file.num_deletions;
  }
  std::uint64_t rows = 0;  // that are left
  return tombstones >= many_deletes &&
         database.GetIntProperty(rocksdb::DB::Properties::kEstimateNumKeys, &rows) &&
         tombstones > (deletes_go_on ? rows : rows / 4);
}

}  // namespace

void CompactionTrigger::after_open(rocksdb::DB& database) {
  const std::lock_guard lock(mutex_);
  files_ = database.GetOptions().level0_file_num_compaction_trigger;
  choose(database, /*deletes_go_on=*/false);
}

void CompactionTrigger::before_checkpoint(rocksdb::DB& database) {
  const std::lock_guard lock(mutex_);
  if (files_ < min() && !room_.is_short()) {
    set(database, min());  // or the new file would begin a compaction, whatever it has
  }
}

void CompactionTrigger::postpone(rocksdb::DB& database, std::size_t new_files) {
  rocksdb::ColumnFamilyMetaData state;
  database.GetColumnFamilyMetaData(&state);
  const auto waiting = std::ranges::count(state.levels.front().files, false,
                                          &rocksdb::SstFileMetaData::being_compacted);
  const std::lock_guard lock(mutex_);
  if (waiting < files_ && !room_.is_short()) {
    set(database, std::max(files_, static_cast<int>(waiting) + static_cast<int>(new_files) + 1));
  }
}

void CompactionTrigger::after_checkpoint(rocksdb::DB& database, std::uint64_t deletes,
                                         bool has_successor) {
  const std::lock_guard lock(mutex_);
  choose(database, deletes >= many_deletes && has_successor);
  last_checkpoint_ = std::chrono::steady_clock::now();
}

void CompactionTrigger::after_load(rocksdb::DB& database) {
  const std::lock_guard lock(mutex_);
  set(database, std::min(files_, min()));
}

// While a compaction lacks room, deletes must still reach the state, because it waits for them.
std::uint64_t CompactionTrigger::max_files() const {
  constexpr std::uint64_t usual = 12;
  constexpr std::uint64_t on_full_disk = 200;
  return room_.is_lacking() ? on_full_disk : usual + (allows_more_files_ ? more_level0_files : 0);
}

// While the disk lacks room, deletes must not wait for more files, because writes wait for them.
void CompactionTrigger::choose(rocksdb::DB& database, bool deletes_go_on) {
  rocksdb::ColumnFamilyMetaData state;
  database.GetColumnFamilyMetaData(&state);
  const int usual = can_wait(state) ? usual_trigger + more_level0_files : min();
  set(database,
      room_.is_short() || has_many_tombstones(database, state, deletes_go_on) ? 1 : usual);
}

// A compaction writes the whole next level again, however small the new files are. So under load it
// waits for more of them, until they are three times as large as the older ones; on a small disk,
// as large. Each file makes reads slower, so this holds only for a state that fits into the cache:
// the memtable then answers nearly all reads.
bool CompactionTrigger::can_wait(const rocksdb::ColumnFamilyMetaData& state) {
  constexpr std::chrono::seconds under_load(15);
  const std::uint64_t new_bytes = state.levels.front().size;
  const std::uint64_t old_bytes = state.size - new_bytes;
  const bool is_small = old_bytes < file_bytes_ / 4;
  allows_more_files_ = !is_small && state.size <= cache_bytes_;
  return allows_more_files_ && std::chrono::steady_clock::now() < last_checkpoint_ + under_load &&
         new_bytes < (room_.can_spare(4 * state.size) ? 3 * old_bytes : old_bytes);
}

// A delay stays well below the number of files at which checkpoints stall.
int CompactionTrigger::min() const {
  return delays_.use_count() > 1 ? 2 * usual_trigger : usual_trigger;
}

void CompactionTrigger::set(rocksdb::DB& database, int files) {
  if (std::exchange(files_, files) != files) {
    // After an error the option counts all the same.
    (void)database.SetOptions({{"level0_file_num_compaction_trigger", std::to_string(files)}});
  }
}

}  // namespace starling
