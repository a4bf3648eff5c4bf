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

std::uint64_t mean_row_bytes(rocksdb::DB& database, const std::vector<std::string>& keys) {
  constexpr std::uint64_t max_read_bytes = 32 << 20;
  rocksdb::ReadOptions read = read_options();
  read.fill_cache = false;
  std::uint64_t bytes = 0;
  std::size_t rows = 0;
  for (; rows < keys.size() && bytes < max_read_bytes; ++rows) {
    rocksdb::PinnableSlice value;
    if (database.Get(read, database.DefaultColumnFamily(), keys[rows], &value).ok()) {
      bytes += keys[rows].size() + value.size();
    }
  }
  return rows == 0 ? 0 : bytes / rows;
}

}  // namespace

void RowChanges::note_put(std::string_view key, std::string_view value) {
  constexpr std::size_t large_bytes = 64 << 10;
  constexpr std::size_t max_large_rows = 1 << 16;
  put_bytes_ += key.size() + value.size();
  if (value.size() >= large_bytes && large_rows_.size() < max_large_rows) {
    large_rows_.insert(std::hash<std::string_view>()(key));
  }
}

void RowChanges::note_delete(std::string_view key) {
  constexpr std::size_t sample_size = 128;
  const bool is_large =
      !large_rows_.empty() && large_rows_.erase(std::hash<std::string_view>()(key)) > 0;
  Deletes& deletes = is_large ? large_ : others_;
  if (++deletes.count <= sample_size) {
    deletes.sample.emplace_back(key);
  } else if (const std::uint64_t place = random_() % deletes.count; place < sample_size) {
    deletes.sample[place] = key;
  }
}

std::uint64_t RowChanges::deleted_bytes(rocksdb::DB& database) const {
  return mean_row_bytes(database, large_.sample) * large_.count +
         mean_row_bytes(database, others_.sample) * others_.count;
}

std::int64_t DeadBytes::shrinkage(rocksdb::DB& database, const RowChanges& changes) {
  const bool may_matter = changes.deletes() > 0 && bytes_of_tables(database) >= min_dead_bytes;
  return static_cast<std::int64_t>(may_matter ? changes.deleted_bytes(database) : 0) -
         static_cast<std::int64_t>(changes.put_bytes());
}

// New rows count against deleted ones: under a steady load the usual compactions suffice.
void DeadBytes::add(std::int64_t bytes) {
  const std::lock_guard lock(mutex_);
  new_bytes_ += static_cast<std::uint64_t>(std::max<std::int64_t>(bytes, 0));
  row_bytes_ = static_cast<std::uint64_t>(
      std::max<std::int64_t>(static_cast<std::int64_t>(row_bytes_) + bytes, 0));
}

std::optional<double> DeadBytes::live_share(rocksdb::DB& database) {
  const std::lock_guard lock(mutex_);
  new_bytes_ = 0;
  if (row_bytes_ < min_dead_bytes) {
    return std::nullopt;
  }
  const std::uint64_t all = std::max(bytes_of_tables(database), row_bytes_);
  const double share = static_cast<double>(all - row_bytes_) / static_cast<double>(all);
  return row_bytes_ < all / 3 ? std::nullopt : std::optional(share);
}

void DeadBytes::clear() {
  const std::lock_guard lock(mutex_);
  row_bytes_ = new_bytes_;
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
