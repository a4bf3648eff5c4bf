#include "server/offline/log_replay.h"

#include <algorithm>
#include <chrono>
#include <system_error>
#include <thread>

#include "common/try.h"
#include "storage/rocksdb/rocksdb_store.h"

namespace starling {
namespace {

std::unexpected<StoreError> replay_error(std::string message) {
  return std::unexpected(StoreError{StoreError::Code::refused, std::move(message)});
}

// A compaction that has failed would stall checkpoints for ever.
StoreResult<void> await_compaction(const Store& store) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::hours(1);
  while (store.checkpoint_stalled()) {
    if (!store.has_room_to_grow(0) || std::chrono::steady_clock::now() > deadline) {
      return replay_error(
          "the state cannot be compacted; set TMPDIR to a directory with more room");
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return {};
}

}  // namespace

StoreResult<std::unique_ptr<LogReplay>> LogReplay::open(const std::filesystem::path& files,
                                                        const std::filesystem::path& directory,
                                                        unsigned format, std::uint64_t memory_bytes,
                                                        std::uint64_t unix_ms) {
  RocksDbOptions options = RocksDbOptions::for_memory(memory_bytes);
  options.accept_loss = true;  // the state has no log
  {
    const auto empty = TRY(RocksDbStore::open(directory, options));
    TRY(empty->raise_format(format));
  }
  std::error_code error;
  std::filesystem::remove_all(directory / "state", error);
  std::filesystem::rename(files, directory / "state", error);
  if (error) {
    return replay_error("cannot move " + files.string() + ": " + error.message());
  }
  auto store = TRY(RocksDbStore::open(directory, options));
  const replica::Group::Limits limits{
      .memtable = {.memory_bytes = memory_bytes}, .hold_bytes = 0, .sort_bytes = memory_bytes / 8};
  std::unique_ptr<LogReplay> replay(new LogReplay(std::move(store), limits, unix_ms));
  TRY(replay->group_.recover(unix_ms));
  return replay;
}

StoreResult<void> LogReplay::apply(const Run& run) {
  constexpr std::size_t tick_bytes = 1u << 20;
  while (!ended_.contains(run.origin) && !applied().covers({run.origin, run.last})) {
    const replica::Admitted admitted = group_.admit(run, unix_ms_);
    if (!admitted.problem.empty()) {
      return replay_error("the log does not continue the backup: " + admitted.problem);
    }
    if (group_.full()) {
      TRY(checkpoint());
      if (group_.full()) {
        return replay_error("the memory is full after a checkpoint; raise --memory");
      }
    } else if (admitted.entries == 0) {
      ended_.insert(run.origin);
    }
  }
  return group_.record_bytes() < tick_bytes ? StoreResult<void>() : end_tick();
}

// A checkpoint requires a log up to its position. Nobody reads that log, so its records are empty.
StoreResult<void> LogReplay::end_tick() {
  (void)group_.memtable().garbage().take();
  (void)group_.take_traced();
  (void)group_.take_ended();
  group_.strong().drop_messages();
  return store_->append(group_.take_record().position, replica::Record().encode());
}

StoreResult<void> LogReplay::checkpoint() {
  TRY(end_tick());
  const std::uint64_t synced = TRY(store_->sync());
  group_.synced(synced);
  TRY(await_compaction(*store_));
  const replica::CheckpointDone done = group_.checkpoint(unix_ms_)->run(*store_);
  if (done.error) {
    return std::unexpected(*done.error);
  }
  group_.checkpoint_done(done);
  while (group_.checkpointing()) {
    group_.memtable().checkpoints().thaw(1u << 20);
  }
  group_.memtable().eviction().evict();
  (void)group_.memtable().garbage().take();
  return {};
}

StoreResult<std::unique_ptr<Snapshot>> LogReplay::finish() {
  TRY(checkpoint());
  return store_->snapshot();
}

std::uint64_t LogReplay::newest_ms() const {
  Hlc newest = 0;
  for (const auto& [origin, stream] : group_.streams()) {
    newest = std::max(newest, stream.hlc);
  }
  return hlc_unix_ms(newest);
}

}  // namespace starling
