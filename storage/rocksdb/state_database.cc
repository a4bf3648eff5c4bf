#include "storage/rocksdb/state_database.h"

#include <algorithm>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <rocksdb/snapshot.h>

#include "common/try.h"
#include "storage/disk/folder_exchange.h"
#include "storage/rocksdb/checkpoint_file.h"
#include "storage/rocksdb/errors.h"
#include "storage/rocksdb/files/file_checks.h"
#include "storage/rocksdb/files/manifest_guard.h"
#include "storage/rocksdb/files/table_reads.h"
#include "storage/rocksdb/slice.h"
#include "storage/rocksdb/state_folder.h"
#include "storage/rocksdb/state_snapshot.h"
#include "storage/rocksdb/versions.h"
#include "storage/rocksdb/warning_log.h"

namespace starling {
namespace {

// RocksDB takes a folder without CURRENT for a new database, and deletes all other files at the
// next open. That is right only for a folder without tables, which a crash in the first start may
// leave.
StoreResult<bool> has_no_state(const std::filesystem::path& path) {
  std::error_code error;
  if (!std::filesystem::exists(path, error) && !error) {
    return true;
  }
  std::string tables;
  std::vector<std::string> manifests;
  std::filesystem::directory_iterator entries(path, error);
  for (; !error && entries != std::filesystem::directory_iterator(); entries.increment(error)) {
    const std::filesystem::path name = entries->path().filename();
    if (name == "CURRENT") {
      return false;
    }
    if (name.extension() == ".sst") {
      tables = name.string();
    } else if (name.string().starts_with("MANIFEST-")) {
      manifests.push_back(name.string());
    }
  }
  if (error) {
    return std::unexpected(io_or_no_space(
        false, fmt::format("reading the folder {} failed: {}", path.string(), error.message())));
  }
  if (tables.empty()) {
    return true;
  }
  const std::string mend =
      manifests.size() == 1
          ? fmt::format("nothing was changed; write the line {} into it and start again",
                        manifests.front())
          : std::string("nothing was changed; put that file back from a copy");
  return std::unexpected(refused(
      fmt::format("{} is missing although there are tables beside it, such as {}; {}, or {}",
                  (path / "CURRENT").string(), tables, mend, restore_advice())));
}

// The files of one checkpoint do not overlap, so a read searches only one of them. Each checkpoint
// has the row of W once.
std::uint64_t level0_checkpoints(rocksdb::DB& database) {
  rocksdb::ColumnFamilyMetaData state;
  database.GetColumnFamilyMetaData(&state);
  return static_cast<std::uint64_t>(
      std::ranges::count_if(state.levels.front().files, [](const auto& file) {
        return file.smallestkey <= position_key && position_key <= file.largestkey;
      }));
}

std::shared_ptr<rocksdb::FileSystem> checked_files(const rocksdb::Env* env) {
  return with_manifest_guard(
      with_file_checks(env != nullptr ? env->GetFileSystem() : no_wait_file_system()));
}

}  // namespace

StateDatabase::StateDatabase(const std::filesystem::path& path, std::filesystem::path incoming,
                             const FreeSpace& free_space, const SegmentLog& log, Options options)
    : StateReader(path.string(), options.damage),
      incoming_(std::move(incoming)),
      free_space_(free_space),
      log_(log),
      options_(std::move(options)),
      errors_(std::make_shared<BackgroundErrors>(path)),
      room_(std::make_shared<CompactionRoom>(free_space, where_)),
      env_(room_->environment(checked_files(options_.env))) {}

StateDatabase::~StateDatabase() { close_database(); }

rocksdb::Options StateDatabase::database_options() const {
  rocksdb::Options options = state_options(options_.block_cache);
  options.env = env_.get();
  options.listeners = {errors_, room_, dead_bytes_};
  options.write_buffer_size = 64 << 10;  // never filled: all rows come in files
  options.max_background_jobs = 2;
  options.compression = rocksdb::kLZ4Compression;
  // Deleted rows disappear with the first compaction, because there is only one level until the
  // state is large.
  options.level_compaction_dynamic_level_bytes = true;
  options.max_open_files = options_.open_files;
  options.target_file_size_base = options_.file_bytes;
  options.max_manifest_file_size = 4 << 20;
  options.info_log = warning_log(std::filesystem::path(where_) / "LOG");
  // Old files are deleted in the background, not by the thread that closes the last iterator over
  // them.
  options.avoid_unnecessary_blocking_io = true;
  return options;
}

StoreResult<std::uint64_t> StateDatabase::find_position(const std::filesystem::path& path) {
  if (const auto is_new = TRY(has_no_state(path)); is_new) {
    return 0;
  }
  const auto state = TRY(open_state_folder(path));
  return state->position();
}

StoreResult<std::unique_ptr<StateDatabase>> StateDatabase::open(const std::filesystem::path& path,
                                                                std::filesystem::path incoming,
                                                                const FreeSpace& free_space,
                                                                const SegmentLog& log,
                                                                Options options) {
  std::unique_ptr<StateDatabase> state(
      new StateDatabase(path, std::move(incoming), free_space, log, std::move(options)));
  TRY(state->open_database());
  return state;
}

StoreResult<void> StateDatabase::open_database() {
  const auto is_new = TRY(has_no_state(where_));
  rocksdb::Options options = database_options();
  options.create_if_missing = is_new;
  OpenedDatabase database = nullptr;
  room_->start();
  const auto status = rocksdb::DB::Open(options, where_, &database);
  if (!status.ok()) {
    return std::unexpected(error_from(status, doing("opening")));
  }
  database_ = std::unique_ptr<rocksdb::DB>(std::exchange(database, nullptr));
  errors_->attach(database_.get());
  room_->measure(*database_);
  TRY(leave_sequence_zero());
  trigger_.after_open(*database_);
  return read_position();
}

void StateDatabase::close_database() {
  if (database_) {
    room_->stop();
    if (full_compaction_) {
      full_compaction_->cancel();
    }
    if (reclamation_) {
      reclamation_->cancel();
    }
    (void)database_->Close();  // no data is buffered
    errors_->attach(nullptr);
    database_.reset();
  }
}

// RocksDB gives the first ingested file the sequence number 0. Its compactions ignore a snapshot at
// 0, so with such a snapshot they dropped rows that were never deleted (7.8, decision 0041).
StoreResult<void> StateDatabase::leave_sequence_zero() {
  if (database_->GetLatestSequenceNumber() > 0) {
    return {};
  }
  const std::string no_row = std::string(position_key) + '0';
  auto status = database_->Delete(rocksdb::WriteOptions(), slice(no_row));
  if (status.ok()) {
    status = database_->Flush(rocksdb::FlushOptions());
  }
  if (!status.ok()) {
    return std::unexpected(error_from(status, doing("beginning")));
  }
  return {};
}

StoreResult<void> StateDatabase::read_position() {
  const auto position = TRY(stored_position(nullptr));
  has_checkpoint_ = position.has_value();
  position_ = position.value_or(0);
  return {};
}

StoreResult<std::optional<std::string>> StateDatabase::get(std::string_view key) const {
  return read_row(key, read_options());
}

std::unique_ptr<Snapshot> StateDatabase::snapshot(Reach reach) const {
  for (std::unique_lock lock(snapshot_mutex_);; ingestion_ended_.wait(lock)) {
    const rocksdb::Snapshot* snapshot = database_->GetSnapshot();
    if (const auto position = position_of(*snapshot)) {
      return std::make_unique<StateSnapshot>(*this, snapshot, *position, reach);
    }
    database_->ReleaseSnapshot(snapshot);
  }
}

std::uint64_t StateDatabase::bytes() const {
  const auto reader = latest_rows();  // the state is not replaced while it has a reader
  std::uint64_t bytes = 0;
  database_->GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes);
  return bytes;
}

void StateDatabase::clear_cache() const { options_.block_cache->EraseUnRefEntries(); }

StoreResult<std::unique_ptr<StateFiles>> StateDatabase::link_files() const {
  const auto reader = latest_rows();  // the state is not replaced while it has a reader
  return link_state_files(*database_, incoming_);
}

std::unique_ptr<Snapshot> StateDatabase::latest_rows() const {
  const std::lock_guard lock(snapshot_mutex_);
  return std::make_unique<StateSnapshot>(*this, nullptr, position_, Reach::disk);
}

// RocksDB raises its sequence number after the last sync of an ingestion, even if that has failed.
// From then until `add_files` has the result, only the row of W tells whether a snapshot has the
// file. Returns nothing if that row cannot be read.
std::optional<std::uint64_t> StateDatabase::position_of(const rocksdb::Snapshot& snapshot) const {
  if (!sequence_before_ingestion_ || sequence_before_ingestion_ == snapshot.GetSequenceNumber()) {
    return position_;
  }
  return stored_position(&snapshot).value_or(std::nullopt);
}

StoreResult<std::unique_ptr<CheckpointWriter>> StateDatabase::begin_checkpoint(
    std::uint64_t position) {
  if (position < position_) {
    return std::unexpected(refused(
        fmt::format("a checkpoint at {} cannot follow the one at {}", position, position_.load())));
  }
  if (stalled()) {
    const std::string why = errors_->last();
    return std::unexpected(
        refused(fmt::format("the state in {} is behind with compaction{}; try later", where_,
                            why.empty() ? "" : ", which failed last with " + why)));
  }
  return open_checkpoint(position);
}

StoreResult<std::unique_ptr<CheckpointWriter>> StateDatabase::open_checkpoint(
    std::uint64_t position) {
  if (free_space_.exhausted()) {
    return std::unexpected(StoreError{
        StoreError::Code::no_space,
        fmt::format("no checkpoint for {}: the disk is nearly full; free space", where_)});
  }
  if (writing_.exchange(true)) {
    return std::unexpected(refused("another checkpoint is being written"));
  }
  auto file = std::make_unique<CheckpointFile>(*this, position);
  TRY(file->open());
  return file;
}

StoreResult<void> StateDatabase::ingest(const std::vector<std::string>& files,
                                        std::uint64_t position, const RowChanges& changes) {
  if (position > log_.synced()) {
    return std::unexpected(
        refused(fmt::format("a checkpoint at {} must wait: the log is durable only up to {}",
                            position, log_.synced())));
  }
  const std::int64_t shrinkage = DeadBytes::shrinkage(*database_, changes);
  trigger_.before_checkpoint(*database_);
  if (compacts_during_ingestion) {
    trigger_.postpone(*database_, files.size());
  }
  errors_->ingestion_begins(files);
  const auto status = add_files(files, position);
  if (!status.ok()) {
    errors_->ingestion_failed();
    return std::unexpected(error_from(status, doing("ingesting a checkpoint into")));
  }
  for (unsigned failures = errors_->ingestion_succeeded(); failures > 0; --failures) {
    enable_deletions_once(*database_);
  }
  room_->checkpoint_arrived(*database_);
  dead_bytes_->add(shrinkage);
  trigger_.after_checkpoint(*database_, changes.deletes(), log_.bounds().last > position_);
  hit(options_.failpoint, "checkpoint ingested");
  return {};
}

// Links the files into state/, syncs them and the directory, then commits them in one record of the
// MANIFEST.
rocksdb::Status StateDatabase::add_files(const std::vector<std::string>& files,
                                         std::uint64_t position) {
  rocksdb::IngestExternalFileOptions how;
  how.move_files = true;
  how.failed_move_fall_back_to_copy = false;
  how.snapshot_consistency = true;
  how.allow_global_seqno = true;
  how.write_global_seqno = false;
  how.ingest_behind = false;
  // This snapshot protects those that are taken during the ingestion. It forces a sequence number
  // on the files, and keeps compactions from dropping the rows that the files replace. A single
  // file that overlaps the state, as with the row of W, gets its number without a snapshot.
  std::optional<rocksdb::ManagedSnapshot> before;
  if (compacts_during_ingestion || !has_checkpoint_ || files.size() > 1) {
    before.emplace(database_.get());
  }
  std::unique_lock lock(snapshot_mutex_);
  sequence_before_ingestion_ = database_->GetLatestSequenceNumber();
  lock.unlock();
  auto status = database_->IngestExternalFile(files, how);
  hit(options_.failpoint, status.ok() ? "checkpoint visible" : "checkpoint refused");
  lock.lock();
  if (status.ok()) {
    position_ = position;
    has_checkpoint_ = true;
  }
  sequence_before_ingestion_.reset();
  ingestion_ended_.notify_all();
  return status;
}

std::uint64_t StateDatabase::checkpoint_bytes(std::uint64_t log_bytes) const {
  const std::uint64_t bytes = log_bytes - std::min(log_bytes, incoming_bytes_.load());
  room_->expect_checkpoint(bytes);
  return bytes;
}

bool StateDatabase::stalled() const {
  const bool lacks_room = room_->is_lacking();
  std::string level0_files;  // RocksDB has this property only as text
  std::uint64_t pending_bytes = 0;
  database_->GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &level0_files);
  database_->GetIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes,
                            &pending_bytes);
  const std::uint64_t max_files = trigger_.max_files();
  return (std::stoull("0" + level0_files) > max_files &&
          level0_checkpoints(*database_) > max_files) ||
         (!lacks_room && pending_bytes > options_.pending_compaction_limit_bytes);
}

void StateDatabase::compact_after_load() {
  const auto reader = latest_rows();  // the state is not replaced while it has a reader
  trigger_.after_load(*database_);
}

StoreResult<void> StateDatabase::begin_full_compaction() {
  if (!full_compaction_result()) {
    return std::unexpected(refused("another full compaction is running"));
  }
  auto compaction =
      TRY(FullCompaction::begin(*database_, *room_, FullCompaction::Goal::smallest_files));
  full_compaction_ = std::move(compaction);
  return {};
}

std::optional<StoreResult<void>> StateDatabase::full_compaction_result() const {
  return full_compaction_ ? full_compaction_->result() : std::optional(StoreResult<void>());
}

// A failure, as for lack of room, doubles the pause before the next attempt, up to 17 minutes.
void StateDatabase::reclaim_space() {
  constexpr unsigned max_doublings = 10;
  const auto now = std::chrono::steady_clock::now();
  if (const auto result = reclamation_ ? reclamation_->result() : std::nullopt) {
    reclamation_.reset();
    reclamation_failures_ = *result ? 0 : std::min(reclamation_failures_ + 1, max_doublings);
    next_reclamation_ = now + std::chrono::seconds(1 << reclamation_failures_);
    if (*result) {
      dead_bytes_->clear();
    }
  }
  if (reclamation_ || now < next_reclamation_ || !full_compaction_result()) {
    return;
  }
  if (const auto live_share = dead_bytes_->live_share(*database_)) {
    reclamation_ = FullCompaction::begin(*database_, *room_, FullCompaction::Goal::no_deleted_rows,
                                         *live_share)
                       .value_or(nullptr);
  }
}

// ---------------------------------------------------------------- replacing the state

StoreResult<std::unique_ptr<StateDatabase>> StateDatabase::open_beside(
    const std::filesystem::path& folder) const {
  return open(folder / "state", folder, free_space_, log_, options_);
}

StoreResult<void> StateDatabase::exchange_with(const std::filesystem::path& folder) {
  std::unique_lock lock(snapshot_mutex_);
  if (readers_ > 0 || writing_) {
    return std::unexpected(StoreError{StoreError::Code::would_block, "the state is being read"});
  }
  const auto exchange = [&] {
    close_database();
    return exchange_folders(where_, folder);
  };
  auto exchanged = exchange();  // a failure is final (R2.4): a power cut could bring either state
  auto opened = exchanged ? open_database() : exchanged;
  if (exchanged && !opened) {
    exchanged = std::unexpected(opened.error());
    if (exchange()) {
      opened = open_database();
    }
  }
  if (!opened) {
    (void)lock.release();  // keep it locked: readers wait until the process ends
    return std::unexpected(corrupted(opened.error().message));
  }
  return exchanged;
}

}  // namespace starling
