#include "storage/rocksdb/compaction_room.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <rocksdb/db.h>
#include <rocksdb/file_system.h>
#include <rocksdb/metadata.h>

namespace starling {
namespace {

using std::chrono::seconds;

constexpr std::string_view full_text = "the disk has no room for a file of the state";

// After new deletes the next attempt waits ten times as long as the last one took, but not longer
// than this.
constexpr int pauses_per_attempt = 10;
constexpr seconds longest_pause_after_deletes(60);

// The pause of an attempt that has no reason to end better than the last one.
seconds pause_after(unsigned failures, bool lacked_room) {
  const seconds first(lacked_room ? 60 : 1);
  const seconds longest(lacked_room ? 600 : 60);
  // RocksDB itself pauses for a second after each failure.
  return !lacked_room && failures == 1 ? seconds(0)
                                       : std::min(longest, first * (1U << std::min(failures, 6U)));
}

}  // namespace

// A table that a compaction writes.
class CompactedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  CompactedFile(std::unique_ptr<rocksdb::FSWritableFile> file, CompactionRoom& room)
      : FSWritableFileOwnerWrapper(std::move(file)), room_(room) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    if (!room_.may_write(data.size())) {
      return no_space();
    }
    return noted(target()->Append(data, options, debug));
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& verification,
                           rocksdb::IODebugContext* debug) override {
    if (!room_.may_write(data.size())) {
      return no_space();
    }
    return noted(target()->Append(data, options, verification, debug));
  }
  // RocksDB allocates the whole file in advance, even on a disk with less room.
  void PrepareWrite(std::size_t offset, std::size_t size, const rocksdb::IOOptions& options,
                    rocksdb::IODebugContext* debug) override {
    if (!allocates_) {
      std::size_t block_bytes = 0;
      std::size_t last_block = 0;
      GetPreallocationStatus(&block_bytes, &last_block);
      allocates_ = room_.may_allocate(block_bytes);
    }
    if (*allocates_) {
      target()->PrepareWrite(offset, size, options, debug);
    }
  }

 private:
  rocksdb::IOStatus no_space() {
    room_.meet_full_disk();
    return rocksdb::IOStatus::NoSpace(rocksdb::Slice(full_text.data(), full_text.size()));
  }
  rocksdb::IOStatus noted(rocksdb::IOStatus status) {
    if (status.IsNoSpace()) {
      room_.meet_full_disk();
    }
    return status;
  }

  CompactionRoom& room_;
  std::optional<bool> allocates_;
};

// Only compactions write tables in the folder of the database: checkpoints are moved there.
class CompactionFiles final : public rocksdb::FileSystemWrapper {
 public:
  CompactionFiles(const std::shared_ptr<rocksdb::FileSystem>& base, CompactionRoom& room)
      : FileSystemWrapper(base), room_(room) {}
  const char* Name() const override { return "CompactionFiles"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    const std::string_view name(path);
    const bool is_table = name.starts_with(room_.database_) && name.ends_with(".sst");
    if (is_table && !room_.may_begin()) {
      return rocksdb::IOStatus::Busy("a compaction begins anew");
    }
    auto opened = target()->NewWritableFile(path, options, file, debug);
    if (opened.ok() && is_table) {
      *file = std::make_unique<CompactedFile>(std::move(*file), room_);
    }
    return opened;
  }

 private:
  CompactionRoom& room_;
};

std::unique_ptr<rocksdb::Env> CompactionRoom::environment(
    const std::shared_ptr<rocksdb::FileSystem>& files) {
  return rocksdb::NewCompositeEnv(std::make_shared<CompactionFiles>(files, *this));
}

// A compaction takes the files of level 0 and those of the next level that has any.
void CompactionRoom::measure(rocksdb::DB& database) {
  rocksdb::ColumnFamilyMetaData state;
  database.GetColumnFamilyMetaData(&state);
  std::uint64_t bytes = 0;
  for (const rocksdb::LevelMetaData& level : state.levels) {
    bytes += level.size;
    if (level.level > 0 && level.size > 0) {
      break;
    }
  }
  next_bytes_ = bytes;
}

// Each write asks, so the clock is read only if the obsolete files decide.
bool CompactionRoom::is_tight() const {
  const std::uint64_t room = free_space_.free_bytes() + written_bytes_;
  const std::uint64_t need = free_space_.reserve_bytes() + checkpoint_bytes_ + next_bytes_;
  return room < need && (room + obsolete_bytes_ < need || Clock::now() >= obsolete_until_.load());
}

bool CompactionRoom::can_spare(std::uint64_t bytes) const {
  free_space_.ask_again();
  return !is_short() && free_space_.has_room(bytes + checkpoint_bytes_);
}

void CompactionRoom::checkpoint_arrived(rocksdb::DB& database) {
  measure(database);
  const std::lock_guard lock(mutex_);
  has_new_rows_ = true;
  changed_.notify_all();
}

void CompactionRoom::start() {
  const std::lock_guard lock(mutex_);
  stopped_ = has_files_ = gives_way_ = lacking_ = false;
  written_bytes_ = obsolete_bytes_ = next_bytes_ = 0;
  failures_ = 0;
}

void CompactionRoom::stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  changed_.notify_all();
}

bool CompactionRoom::may_begin() {
  std::unique_lock lock(mutex_);
  if (stopped_) {
    gives_way_ = true;
    return false;
  }
  if (has_files_) {
    return true;
  }
  if (failures_ > 0 && !has_chance()) {
    while (!stopped_ && !has_chance()) {
      changed_.wait_for(lock, seconds(1));  // nothing tells when the disk has more room
    }
    lacking_ = lacking_ && !has_more_room();
    // RocksDB chose the input before the pause. The next compaction includes new checkpoints.
    latest_ = earliest_ = Clock::now();
    gives_way_ = true;
    return false;
  }
  has_files_ = true;
  has_new_rows_ = false;
  lacked_room_ = false;
  begun_ = Clock::now();
  free_space_.ask_again();
  room_bytes_ = free_space_.free_bytes();
  return true;
}

bool CompactionRoom::has_chance() const {
  const auto now = Clock::now();
  return now >= latest_ ||
         (lacked_room_ && ((has_new_rows_ && now >= earliest_) || has_more_room()));
}

bool CompactionRoom::has_more_room() const {
  free_space_.ask_again();
  return free_space_.free_bytes() > room_bytes_ + room_bytes_ / 4;
}

// A small result may use the reserve: it is what remains after most rows were deleted.
bool CompactionRoom::may_write(std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  written_bytes_ += bytes;
  const std::uint64_t reserve = free_space_.reserve_bytes();
  free_space_.ask_again();
  return written_bytes_ <= reserve / 8 ? !free_space_.exhausted()
                                       : free_space_.has_room(bytes + checkpoint_bytes_);
}

bool CompactionRoom::may_allocate(std::uint64_t bytes) const {
  free_space_.ask_again();
  return free_space_.has_room(bytes + checkpoint_bytes_ + next_bytes_);
}

void CompactionRoom::meet_full_disk() {
  const std::lock_guard lock(mutex_);
  if (is_necessary_) {
    lacked_room_ = lacking_ = true;
  }
}

void CompactionRoom::OnCompactionBegin(rocksdb::DB* /*database*/,
                                       const rocksdb::CompactionJobInfo& info) {
  const std::lock_guard lock(mutex_);
  has_files_ = gives_way_ = false;
  is_necessary_ = info.compaction_reason != rocksdb::CompactionReason::kManualCompaction;
  written_bytes_ = 0;
}

void CompactionRoom::OnCompactionCompleted(rocksdb::DB* database,
                                           const rocksdb::CompactionJobInfo& info) {
  constexpr seconds until_deleted(3);
  obsolete_until_ = Clock::now() + until_deleted;
  obsolete_bytes_ = info.status.ok() ? info.stats.total_input_bytes : written_bytes_.load();
  written_bytes_ = 0;
  measure(*database);
  const std::lock_guard lock(mutex_);
  if (gives_way_ || info.status.IsShutdownInProgress()) {
    return;
  }
  if (info.status.ok()) {
    if (info.stats.total_input_bytes > 0) {  // not if files were only moved to another level
      failures_ = 0;
      lacked_room_ = lacking_ = false;
    }
    return;
  }
  if (!is_necessary_) {
    return;
  }
  ++failures_;
  const auto now = Clock::now();
  const auto took = has_files_ ? now - begun_ : Clock::duration(0);
  earliest_ =
      now + std::min<Clock::duration>(took * pauses_per_attempt, longest_pause_after_deletes);
  latest_ = std::max(earliest_, now + pause_after(failures_, lacked_room_));
}

}  // namespace starling
