#include "storage/rocksdb/full_compaction.h"

#include <algorithm>
#include <chrono>
#include <system_error>

#include <fmt/format.h>
#include <rocksdb/table_properties.h>

#include "common/try.h"
#include "storage/rocksdb/errors.h"
#include "storage/rocksdb/slice.h"

namespace starling {

StoreResult<std::unique_ptr<FullCompaction>> FullCompaction::begin(rocksdb::DB& database,
                                                                   CompactionRoom& room, Goal goal,
                                                                   double live_share) {
  std::unique_ptr<FullCompaction> compaction(new FullCompaction(database, room, goal, live_share));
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
  if (goal_ == Goal::no_deleted_rows) {
    for (const Range& range : ranges()) {
      TRY(compact(range, rocksdb::BottommostLevelCompaction::kSkip));
    }
    return {};
  }
  set_compression("kZSTD");
  for (const Table& table : tables_in({})) {
    last_old_table_ = std::max(last_old_table_, table.file_number);
  }
  StoreResult<void> done;
  for (const Range& range : ranges()) {
    if (done = rewrite(range); !done) {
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
  std::vector<Range> all(1);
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

// Rows that move down to the last level make RocksDB write most of its tables again. Only the rest
// needs a second compaction. kForceOptimized promises the same, but beside other compactions it
// leaves tables out, and says OK [RocksDB 7.8.3].
StoreResult<void> FullCompaction::rewrite(const Range& range) {
  TRY(compact(range, rocksdb::BottommostLevelCompaction::kSkip));
  std::vector<Table> rest = tables_in(range);
  const int last_level = rest.empty() ? 0 : std::ranges::max(rest, {}, &Table::level).level;
  std::erase_if(
      rest, [&](const Table& table) { return table.level < last_level || is_rewritten(table); });
  if (rest.empty()) {
    return {};
  }
  std::ranges::sort(rest, {}, &Table::smallestkey);
  return compact({rest.front().smallestkey, rest.back().largestkey},
                 rocksdb::BottommostLevelCompaction::kForce);
}

std::vector<FullCompaction::Table> FullCompaction::tables_in(const Range& range) const {
  std::vector<Table> tables;
  database_.GetLiveFilesMetaData(&tables);
  std::erase_if(tables, [&](const Table& table) {
    return table.largestkey < range.first || (range.last && table.smallestkey > *range.last);
  });
  return tables;
}

// False in doubt. A new table may come from a compaction that began earlier, with LZ4.
bool FullCompaction::is_rewritten(const Table& table) const {
  const rocksdb::Range keys(table.smallestkey, table.largestkey);
  rocksdb::TablePropertiesCollection by_path;
  if (table.file_number <= last_old_table_ ||
      !database_.GetPropertiesOfTablesInRange(database_.DefaultColumnFamily(), &keys, 1, &by_path)
           .ok()) {
    return false;
  }
  const auto found = by_path.find(table.db_path + table.name);
  return found != by_path.end() && found->second->compression_name == "ZSTD";
}

StoreResult<void> FullCompaction::compact(const Range& range,
                                          rocksdb::BottommostLevelCompaction last_level) {
  const std::string doing = "compacting " + database_.GetName();
  std::uint64_t bytes = 0;
  for (const Table& table : tables_in(range)) {
    bytes += static_cast<std::uint64_t>(static_cast<double>(table.size) * live_share_);
  }
  if (!room_.can_spare(bytes)) {
    return std::unexpected(StoreError{
        StoreError::Code::no_space,
        fmt::format("{} needs room for {} MiB, and the disk is too full; free space and try again",
                    doing, (bytes >> 20) + 1)});
  }
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  how.allow_write_stall = true;  // do not wait for a quiet moment
  how.bottommost_level_compaction = last_level;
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
