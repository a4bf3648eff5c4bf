#include "storage/rocksdb/full_compaction.h"

#include <chrono>
#include <system_error>

#include <fmt/format.h>
#include <rocksdb/metadata.h>

#include "storage/rocksdb/errors.h"
#include "storage/rocksdb/slice.h"

namespace starling {

StoreResult<std::unique_ptr<FullCompaction>> FullCompaction::begin(rocksdb::DB& database,
                                                                   CompactionRoom& room) {
  std::unique_ptr<FullCompaction> compaction(new FullCompaction(database, room));
  try {
    compaction->result_ = std::async(std::launch::async, &FullCompaction::run, compaction.get());
  } catch (const std::system_error& error) {
    return std::unexpected(refused(
        fmt::format("the compaction of {} gets no thread ({}); raise the limit of processes",
                    database.GetName(), error.what())));
  }
  return compaction;
}

void FullCompaction::cancel() {
  if (!result()) {
    database_.DisableManualCompaction();
    result_.wait();
  }
}

std::optional<StoreResult<void>> FullCompaction::result() const {
  const bool has_ended = result_.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  return has_ended ? std::optional(result_.get()) : std::nullopt;
}

StoreResult<void> FullCompaction::run() {
  set_compression("kZSTD");
  StoreResult<void> done;
  for (const Range& range : ranges()) {
    if (done = compact(range); !done) {
      break;
    }
  }
  set_compression("kDisableCompressionOption");
  return done;
}

// The ranges end with files of the last level, which has most rows.
std::vector<FullCompaction::Range> FullCompaction::ranges() const {
  constexpr std::uint64_t files_per_range = 4;
  const std::uint64_t enough = files_per_range * database_.GetOptions().target_file_size_base;
  rocksdb::ColumnFamilyMetaData state;
  database_.GetColumnFamilyMetaData(&state);
  const auto& files = state.levels.back().files;
  // RocksDB compacts only down to the last level that has files when it is asked. So it misses the
  // rows of a young state if another compaction moves them on, and a second pass finds them.
  std::vector<Range> all(files.empty() ? 2 : 1);
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i + 1 < files.size(); ++i) {
    if (bytes += files[i].size; bytes >= enough) {
      all.back().last = files[i].largestkey;
      all.push_back({files[i].largestkey + '\0', std::nullopt});
      bytes = 0;
    }
  }
  return all;
}

std::uint64_t FullCompaction::bytes_of(const Range& range) const {
  std::vector<rocksdb::LiveFileMetaData> files;
  database_.GetLiveFilesMetaData(&files);
  std::uint64_t bytes = 0;
  for (const rocksdb::LiveFileMetaData& file : files) {
    if (file.largestkey >= range.first && (!range.last || file.smallestkey <= *range.last)) {
      bytes += file.size;
    }
  }
  return bytes;
}

StoreResult<void> FullCompaction::compact(const Range& range) {
  const std::string doing = "compacting " + database_.GetName();
  if (const std::uint64_t bytes = bytes_of(range); !room_.can_spare(bytes)) {
    return std::unexpected(StoreError{
        StoreError::Code::no_space,
        fmt::format("{} needs room for {} MiB, and the disk is too full; free space and try again",
                    doing, (bytes >> 20) + 1)});
  }
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  how.allow_write_stall = true;  // do not wait for a quiet moment
  // kForceOptimized would write fewer rows twice. But beside other compactions it leaves tables
  // out, and says OK [RocksDB 7.8.3].
  how.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  const rocksdb::Slice first = slice(range.first);
  const rocksdb::Slice last = range.last ? slice(*range.last) : rocksdb::Slice();
  const auto status = database_.CompactRange(how, &first, range.last ? &last : nullptr);
  if (status.IsManualCompactionPaused() || status.IsBusy()) {  // busy: CompactionRoom::may_begin
    return std::unexpected(StoreError{
        StoreError::Code::stopped,
        doing + " has ended early: the state was replaced, or other compactions fail; try again"});
  }
  return status.ok() ? StoreResult<void>() : std::unexpected(error_from(status, doing));
}

// After an error the option counts all the same.
void FullCompaction::set_compression(const char* name) {
  (void)database_.SetOptions({{"bottommost_compression", name}});
}

}  // namespace starling
