#include "storage/rocksdb/rocksdb_store.h"

#include <algorithm>
#include <bit>
#include <mutex>
#include <utility>

#include <fmt/format.h>

#include "common/try.h"
#include "storage/disk/facts.h"
#include "storage/disk/folder_exchange.h"
#include "storage/disk/position_file.h"
#include "storage/disk/segment_log.h"
#include "storage/expanded_snapshot.h"
#include "storage/rocksdb/ballast.h"
#include "storage/rocksdb/directory.h"
#include "storage/rocksdb/errors.h"
#include "storage/rocksdb/free_space.h"
#include "storage/rocksdb/incoming_folder.h"
#include "storage/rocksdb/sorted_side_file.h"
#include "storage/rocksdb/state_database.h"
#include "storage/rocksdb/state_replacement.h"

namespace starling {

// Members are closed in reverse order, so each may use those above it. The lock of the directory is
// released last.
struct RocksDbStore::Parts {
  Parts(Directory directory_opened, PositionFile outside_opened, Facts facts_opened,
        const Options& options)
      : directory(std::move(directory_opened)),
        free_space(directory.path(), options.free_space_reserve_bytes),
        ballast(directory.ballast(), free_space.reserve_bytes() / 3),
        outside(std::move(outside_opened)),
        facts(std::move(facts_opened)) {}

  [[nodiscard]] StoreResult<void> open_log_and_state(const Options& options);

  // Deletes the ballast before it reports a full disk.
  [[nodiscard]] bool disk_is_full();
  void lay_in_ballast();
  // The next checkpoints will write the records behind W once more, into the state.
  [[nodiscard]] std::uint64_t checkpoint_bytes() const;

  Directory directory;
  FreeSpace free_space;
  Ballast ballast;
  PositionFile outside;
  Facts facts;
  // The log-sync thread and the checkpoint thread both sync. The mutex keeps the position in
  // `outside` from going back.
  std::mutex one_sync;
  Failpoint failpoint;
  std::unique_ptr<SegmentLog> log;
  std::shared_ptr<DamageNotes> damage = std::make_shared<DamageNotes>();
  std::unique_ptr<StateDatabase> state;
  std::optional<std::string> accepted_damage;
};

bool RocksDbStore::Parts::disk_is_full() {
  if (!free_space.exhausted()) {
    return false;
  }
  if (ballast.give()) {
    free_space.ask_again();
  }
  return free_space.exhausted();
}

void RocksDbStore::Parts::lay_in_ballast() {
  if (free_space.has_room(2 * ballast.bytes())) {
    ballast.lay_in();
  }
}

std::uint64_t RocksDbStore::Parts::checkpoint_bytes() const {
  return state->checkpoint_bytes(log->bytes_behind(state->position()));
}

namespace {

// The facts that R5.4 compares: the log, the state's W, and the position up to which the log was
// synced. That position is in the file `outside` and in the log's records.
struct Evidence {
  SegmentLog::Found log;
  std::uint64_t w = 0;
  std::optional<std::uint64_t> outside;

  [[nodiscard]] bool log_is_empty() const { return log.bounds.first > log.bounds.last; }
  [[nodiscard]] std::uint64_t synced() const { return std::max(outside.value_or(0), log.durable); }

  // A disk may write the blocks of a file in any order, so after a power cut a record may exist
  // although an earlier one is lost. If nothing from the gap on was synced, none of these records
  // was promised, and they are dropped like any torn tail.
  [[nodiscard]] bool tail_is_torn() const {
    return log.gap && outside && synced() < *log.gap && log.floor <= w + 1;
  }
};

// Returns why the directory may be incomplete; nullopt if it is complete.
std::optional<std::string> find_damage(const Evidence& found) {
  if (found.tail_is_torn()) {
    return std::nullopt;
  }
  const auto& [first, last] = found.log.bounds;
  if (first > found.w + 1) {
    return fmt::format("its log begins at {} but the state ends at {}: records between are lost",
                       first, found.w);
  }
  if (!found.log_is_empty() && last < found.w) {
    return fmt::format("its log ends at {}, before the state at {}: its end is lost", last,
                       found.w);
  }
  if (found.log.gap) {
    return fmt::format("its log has no valid record at {} of {}..{}", *found.log.gap, found.w + 1,
                       last);
  }
  if (!found.outside) {
    return std::string(
        "its file `outside` is missing or unreadable, so nothing proves that the log "
        "is complete");
  }
  if (const std::uint64_t end = std::max(last, found.w); found.synced() > end) {
    return fmt::format("its log ends at {} although {} was synced: its end is lost", end,
                       found.synced());
  }
  return std::nullopt;
}

// The longest part of the log that continues the state. Without one, an empty log behind W.
LogBounds what_continues(const Evidence& found) {
  const std::uint64_t end = found.log.gap ? *found.log.gap - 1 : found.log.bounds.last;
  const bool continues = found.log.bounds.first <= found.w + 1 && end >= found.w;
  return continues ? LogBounds{found.log.bounds.first, end} : LogBounds{found.w + 1, found.w};
}

// A small disk gets small segments, because the log may have up to nine empty ones.
std::uint64_t segment_bytes_for(const std::filesystem::path& directory) {
  constexpr std::uint64_t min = 256 << 10;
  constexpr std::uint64_t max_bytes = 8 << 20;
  std::error_code unknown;
  const auto disk = std::filesystem::space(directory, unknown);
  return unknown ? min : std::bit_floor(std::clamp(disk.capacity / 2048, min, max_bytes));
}

// A shard must hold the filter of a whole state file (some MiB), because earlier versions wrote it
// in one piece. Otherwise it is read from disk again for every key, which takes 150 us instead of 5
// [measured with RocksDB's default of 64 shards].
std::shared_ptr<rocksdb::Cache> new_block_cache(std::size_t bytes) {
  constexpr std::size_t min_shard_bytes = 32 << 20;
  int shard_bits = 0;
  while (shard_bits < 6 && (bytes >> (shard_bits + 1)) >= min_shard_bytes) {
    ++shard_bits;
  }
  return rocksdb::NewLRUCache(bytes, shard_bits);
}

// Corrupted bytes make the whole directory unusable.
StoreError as_refusal(StoreError error, const std::filesystem::path& directory) {
  if (error.code == StoreError::Code::corruption) {
    return refused(fmt::format("data directory {} is corrupt: {}; {}", directory.string(),
                               error.message, restore_advice()));
  }
  return error;
}

}  // namespace

// The state opens only after the check. RocksDB takes a corrupt last record of its MANIFEST for a
// torn one, and deletes the tables of that record, which may be the only copy of their rows.
StoreResult<void> RocksDbStore::Parts::open_log_and_state(const Options& options) {
  failpoint = options.failpoint;
  const std::uint64_t segment_bytes =
      options.log_segment_bytes.value_or(segment_bytes_for(directory.path()));
  log = TRY(SegmentLog::open(directory.log(), {segment_bytes, failpoint}));
  TRY(recover_folder_exchange(directory.state()));
  const auto w = TRY(StateDatabase::find_position(directory.state()));
  const auto examined = TRY(log->examine(w));
  const Evidence found{examined, w, outside.found()};
  accepted_damage = find_damage(found);
  if (accepted_damage && !options.accept_loss) {
    return std::unexpected(
        refused(fmt::format("data directory {} is corrupt: {}; {}", directory.path().string(),
                            *accepted_damage, restore_log_advice())));
  }
  state = TRY(StateDatabase::open(
      directory.state(), directory.incoming(), free_space, *log,
      {new_block_cache(options.block_cache_bytes), options.pending_compaction_limit_bytes,
       options.state_file_bytes, options.open_state_files, options.env, failpoint, damage}));
  TRY(sync_directory(directory.path()));  // log/ and state/ may be new entries in it
  // If no part of the log continues the state, the log continues empty behind W.
  TRY(log->begin(what_continues(found), std::max(found.synced(), w)));
  return outside.write(log->synced());
}

RocksDbOptions RocksDbOptions::for_memory(std::uint64_t bytes) {
  RocksDbOptions options;
  options.block_cache_bytes = std::clamp<std::uint64_t>(bytes / 8, 8 << 20, std::uint64_t{4} << 30);
  return options;
}

RocksDbStore::RocksDbStore(std::unique_ptr<Parts> parts)
    : Store(parts->damage), parts_(std::move(parts)) {}
RocksDbStore::~RocksDbStore() = default;

StoreResult<std::unique_ptr<RocksDbStore>> RocksDbStore::open(const std::filesystem::path& path,
                                                              const Options& options) {
  auto directory = TRY(Directory::open(path));
  auto outside = TRY(PositionFile::open(directory.outside()));
  auto facts = Facts::open(directory.facts());
  if (!facts) {
    return std::unexpected(as_refusal(facts.error(), directory.path()));
  }
  std::unique_ptr<Parts> parts =
      std::make_unique<Parts>(std::move(directory), std::move(outside), std::move(*facts), options);
  if (parts->disk_is_full()) {
    return std::unexpected(StoreError{
        StoreError::Code::no_space,
        fmt::format("data directory {} is on a disk that is nearly full; free space on it "
                    "and start again",
                    parts->directory.path().string())});
  }
  if (const auto opened = parts->open_log_and_state(options); !opened) {
    return std::unexpected(as_refusal(opened.error(), parts->directory.path()));
  }
  parts->lay_in_ballast();
  return std::unique_ptr<RocksDbStore>(new RocksDbStore(std::move(parts)));
}

const std::optional<std::string>& RocksDbStore::accepted_damage() const {
  return parts_->accepted_damage;
}

StoreResult<void> RocksDbStore::append(std::uint64_t position, std::string_view record) {
  SegmentLog& log = *parts_->log;
  // Most records go into a preallocated segment, which works even if the rest of the disk is full.
  const bool takes_space = log.wants_space(record.size());
  if (takes_space && parts_->disk_is_full()) {
    return std::unexpected(StoreError{
        StoreError::Code::no_space,
        fmt::format("record {} was not written: the disk of {} is nearly full; free space "
                    "and start again",
                    position, parts_->directory.path().string())});
  }
  auto appended = log.append(position, record);
  if (!appended && appended.error().code == StoreError::Code::no_space && parts_->ballast.give()) {
    appended = log.append(position, record);
  }
  if (takes_space) {
    parts_->free_space.ask_again();
  }
  return appended;
}

// A disk that is nearly full keeps its room for checkpoints.
bool RocksDbStore::take_log_file_request() {
  return parts_->log->take_file_request() && has_room_to_grow(4 * parts_->log->segment_bytes());
}

void RocksDbStore::prepare_log_file() {
  parts_->log->prepare_file();
  parts_->free_space.ask_again();
}

StoreResult<std::uint64_t> RocksDbStore::sync() {
  const std::lock_guard lock(parts_->one_sync);
  auto synced = parts_->log->sync();
  if (!synced) {
    return synced;
  }
  TRY(parts_->outside.write(*synced));
  hit(parts_->failpoint, "outside written");
  parts_->lay_in_ballast();
  return synced;
}

StoreResult<std::optional<std::string>> RocksDbStore::read_record(std::uint64_t position) const {
  return parts_->log->read_record(position);
}

LogBounds RocksDbStore::bounds() const { return parts_->log->bounds(); }

std::uint64_t RocksDbStore::log_bytes(std::uint64_t behind) const {
  return parts_->log->bytes_behind(behind);
}

bool RocksDbStore::has_spare_log_files() const { return parts_->log->has_spares(); }

StoreResult<void> RocksDbStore::delete_spare_log_files() { return parts_->log->delete_spares(); }

StoreResult<void> RocksDbStore::truncate(std::uint64_t first_kept) {
  // Records behind W are only in the log (R5.7).
  return parts_->log->truncate(std::min(first_kept, parts_->state->position() + 1));
}

std::uint64_t RocksDbStore::state_position() const { return parts_->state->position(); }

StoreResult<std::optional<std::string>> RocksDbStore::get(std::string_view key) const {
  // A cell may take two reads, and a checkpoint between them could move it.
  const bool may_be_in_key_row = format() >= key_row_format && key < meta_prefix;
  return may_be_in_key_row ? snapshot()->get(key) : parts_->state->get(key);
}

std::unique_ptr<Snapshot> RocksDbStore::snapshot() const {
  return expand_key_rows(*this, parts_->state->snapshot(Reach::disk));
}
std::unique_ptr<Snapshot> RocksDbStore::latest_rows() const {
  return expand_key_rows(*this, parts_->state->latest_rows());
}
std::unique_ptr<Snapshot> RocksDbStore::cached_snapshot() const {
  return expand_key_rows(*this, parts_->state->snapshot(Reach::memory));
}

StoreResult<std::unique_ptr<CheckpointWriter>> RocksDbStore::begin_checkpoint(
    std::uint64_t position) {
  return parts_->state->begin_checkpoint(position);
}

StoreResult<std::unique_ptr<CheckpointWriter>> RocksDbStore::begin_new_state(
    std::uint64_t position) {
  auto folder = TRY(ScratchFolder::make(parts_->directory.incoming()));
  return StateReplacement::begin(*parts_->state, std::move(folder), position);
}

StoreResult<std::unique_ptr<SideFile>> RocksDbStore::begin_side_file() {
  return SortedSideFile::begin(parts_->directory.incoming(), parts_->free_space);
}

StoreResult<std::shared_ptr<const StateFiles>> RocksDbStore::link_state_files() const {
  return parts_->state->link_files();
}

std::uint64_t RocksDbStore::state_bytes() const { return parts_->state->bytes(); }
void RocksDbStore::clear_cache() const { parts_->state->clear_cache(); }

StoreResult<std::shared_ptr<IncomingFiles>> RocksDbStore::receive_state_files(std::uint64_t bytes) {
  return begin_incoming_folder(*parts_->state, parts_->directory.incoming(), parts_->free_space,
                               bytes);
}

std::shared_ptr<void> RocksDbStore::delay_compactions() const {
  return parts_->state->delay_compactions();
}

void RocksDbStore::compact_after_load() { parts_->state->compact_after_load(); }

StoreResult<void> RocksDbStore::begin_full_compaction() {
  return parts_->state->begin_full_compaction();
}

std::optional<StoreResult<void>> RocksDbStore::full_compaction_result() const {
  return parts_->state->full_compaction_result();
}

void RocksDbStore::reclaim_space() { parts_->state->reclaim_space(); }

std::uint64_t RocksDbStore::searches() const { return parts_->state->searches(); }

bool RocksDbStore::checkpoint_stalled() const { return parts_->state->stalled(); }

unsigned RocksDbStore::format() const { return parts_->directory.format(); }

StoreResult<void> RocksDbStore::raise_format(unsigned format) {
  return parts_->directory.raise_format(format);
}

StoreResult<void> RocksDbStore::put_fact(std::string_view name, std::string_view value) {
  return parts_->facts.put(name, value);
}

StoreResult<std::optional<std::string>> RocksDbStore::get_fact(std::string_view name) const {
  return parts_->facts.get(name);
}

bool RocksDbStore::has_room(std::uint64_t bytes) const {
  return parts_->free_space.has_room(bytes + parts_->checkpoint_bytes());
}

bool RocksDbStore::has_room_to_grow(std::uint64_t bytes) const {
  return !parts_->state->lacks_room() && has_room(bytes);
}

bool RocksDbStore::has_room_to_delete(std::uint64_t bytes) const {
  return parts_->free_space.has_room_to_delete(bytes + parts_->checkpoint_bytes());
}

}  // namespace starling
