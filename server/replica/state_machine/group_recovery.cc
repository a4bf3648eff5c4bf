// A group reads its state from the disk.
#include <algorithm>
#include <memory>
#include <utility>

#include "common/check.h"
#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

StoreResult<void> Group::recover(std::uint64_t unix_ms) {
  TRY(restore_checkpoint(unix_ms));
  state_.memtable.generations().set_stored_ops(state_.applied);
  TRY(conflicts_.restore(store_));
  if (!state_.applied.empty()) {
    state_.strong.note_gap();
    read_strong_state(newest_);
    state_.strong.drop_messages();
    read_shard_state();
  }
  state_.is_recovering =
      true;  // a replay may exceed the memory limit: the same data was in memory before
  log_.begin_replay(store_.state_position(), state_.applied);
  const LogBounds bounds = store_.bounds();
  for (std::uint64_t position = log_.position() + 1;
       position + (mutant("last_record_skipped") ? 1 : 0) <= bounds.last; ++position) {
    TRY(replay(position, unix_ms));
  }
  state_.is_recovering = false;
  conflicts_.end_replay();
  log_.end_replay(state_.applied);
  return {};
}

StoreResult<void> Group::restore_checkpoint(std::uint64_t unix_ms) {
  const auto stored = TRY(store_.get(checkpoint_key()));
  if (!stored) {
    state_.memtable.filter().begin_empty();
    return {};
  }
  auto row = CheckpointRow::decode(*stored);
  if (!row) {
    return std::unexpected(StoreError{StoreError::Code::corruption,
                                      "the checkpoint row of the state database is corrupt; start "
                                      "with an empty directory and --join"});
  }
  for (const Origin& origin : row->origins) {
    state_.origins.intern(origin);
  }
  for (CellKey& place : row->orphans) {
    conflicts_.orphans().note(std::move(place));
  }
  state_.applied = row->applied();
  state_.streams = std::move(row->streams);
  std::erase_if(state_.streams, [](const auto& s) { return s.second.n == 0; });  // without entries
  for (const auto& [origin, stream] : state_.streams) {
    newest_ = std::max(newest_, stream.hlc);
  }
  clock_.restore(row->hlc, unix_ms);
  return checkpoints_.restore(store_);
}

StoreResult<void> Group::replay(std::uint64_t position, std::uint64_t unix_ms) {
  const auto bytes = TRY(store_.read_record(position));
  auto record = bytes ? Record::decode(*bytes) : std::nullopt;
  if (!record) {
    return std::unexpected(
        StoreError{StoreError::Code::corruption,
                   "log record " + std::to_string(position) +
                       " is missing or corrupt; start with an empty directory and --join"});
  }
  for (const Run& run : record->runs()) {
    const Admitted admitted = admission_.admit_one(run, *this, unix_ms);
    // Duplicates are allowed: a state that was copied from another node may have entries that
    // come later in the log.
    if (admitted.admission != Admission::applied && admitted.admission != Admission::duplicate) {
      return std::unexpected(StoreError{
          StoreError::Code::corruption,
          "log record " + std::to_string(position) + " does not follow from what is before it" +
              (admitted.problem.empty() ? "" : ": " + admitted.problem) +
              "; start with an empty directory and --join"});
    }
    if (mutant("partial_replay")) {
      break;
    }
  }
  log_.replayed(position, *record);
  state_.memtable.eviction().evict();
  return {};
}

StoreResult<void> Group::reload(std::uint64_t unix_ms) {
  STARLING_CHECK(!has_record());
  const Origin self = std::exchange(state_.self, {});
  const std::uint64_t cells_visited = state_.memtable.cells_visited();
  observers_.feed_waits().wrote_everything(state_.applied);
  std::destroy_at(&state_.memtable);
  state_.origins = {};
  std::construct_at(&state_.memtable, store_, state_.origins, limits_.memtable,
                    &state_.deadline_clocks);
  state_.memtable.count_visits(cells_visited);
  state_.streams.clear();
  state_.applied.clear();
  conflicts_.clear();
  answers_.clear();
  observers_.reloaded();
  evictions_.restart_measuring();
  TRY(recover(unix_ms));
  drop_sealed();
  begin(self, unix_ms);
  return {};
}

void Group::begin(const Origin& self, std::uint64_t unix_ms) {
  for (const auto& [origin, stream] : state_.streams) {
    if (origin.node == self.node) {
      // Restores our own timestamps in full. Those of other nodes move the clock only within limits
      // (R6.2).
      clock_.restore(stream.hlc, unix_ms);
    }
  }
  state_.self = self;
  state_.origins.intern(self);
  state_.streams.try_emplace(self);
}

}  // namespace starling::replica
