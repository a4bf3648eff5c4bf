#include "storage/rocksdb/dead_bytes.h"

#include <algorithm>

#include "storage/rocksdb/state_snapshot.h"

namespace starling {
namespace {

constexpr std::uint64_t min_dead_bytes = 16 << 20;  // less is not worth a compaction

std::uint64_t bytes_of_tables(rocksdb::DB& database) {
  std::uint64_t bytes = 0;
  database.GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes);
  return bytes;
}

}  // namespace

void RowChanges::note_delete(std::string_view key) {
  constexpr std::size_t sample_size = 128;
  if (++deletes_ <= sample_size) {
    sample_.emplace_back(key);
  } else if (const std::uint64_t place = random_() % deletes_; place < sample_size) {
    sample_[place] = key;
  }
}

std::uint64_t RowChanges::deleted_bytes(rocksdb::DB& database) const {
  constexpr std::uint64_t max_read_bytes = 32 << 20;
  rocksdb::ReadOptions read = read_options();
  read.fill_cache = false;
  std::uint64_t bytes = 0;
  std::size_t rows = 0;
  for (; rows < sample_.size() && bytes < max_read_bytes; ++rows) {
    rocksdb::PinnableSlice value;
    if (database.Get(read, database.DefaultColumnFamily(), sample_[rows], &value).ok()) {
      bytes += sample_[rows].size() + value.size();
    }
  }
  return rows == 0 ? 0 : bytes / rows * deletes_;
}

std::int64_t DeadBytes::shrinkage(rocksdb::DB& database, const RowChanges& changes) {
  const bool may_matter = changes.deletes() > 0 && bytes_of_tables(database) >= min_dead_bytes;
  return static_cast<std::int64_t>(may_matter ? changes.deleted_bytes(database) : 0) -
         static_cast<std::int64_t>(changes.put_bytes());
}

// New rows count against deleted ones: under a steady load the usual compactions suffice.
void DeadBytes::add(std::int64_t bytes) {
  const std::lock_guard lock(mutex_);
  row_bytes_ = static_cast<std::uint64_t>(
      std::max<std::int64_t>(static_cast<std::int64_t>(row_bytes_) + bytes, 0));
}

bool DeadBytes::take_compaction_request(rocksdb::DB& database) {
  const std::lock_guard lock(mutex_);
  if (row_bytes_ < min_dead_bytes || row_bytes_ < bytes_of_tables(database) / 3) {
    return false;
  }
  row_bytes_ = 0;
  return true;
}

// The cache cannot erase the blocks of one table. It is cleared whenever compactions have replaced
// half of the state, so a live block is read again at most twice as often as it is written.
void DeadBytes::OnCompactionCompleted(rocksdb::DB* database,
                                      const rocksdb::CompactionJobInfo& info) {
  if (!info.status.ok()) {
    return;
  }
  const std::uint64_t input = info.stats.total_input_bytes;
  add(-static_cast<std::int64_t>(input - std::min(input, info.stats.total_output_bytes)));
  const std::uint64_t live_bytes = bytes_of_tables(*database);
  std::unique_lock lock(mutex_);
  replaced_bytes_ += input;
  if (replaced_bytes_ > live_bytes / 2) {
    replaced_bytes_ = 0;
    lock.unlock();
    cache_->EraseUnRefEntries();
  }
}

}  // namespace starling
