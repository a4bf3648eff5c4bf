// A group reads its state from the disk.
#include <algorithm>
#include <memory>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/checkpoint/counter_tombstones.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

StoreResult<void> Group::recover(std::uint64_t unix_ms) {
  if (auto restored = restore_checkpoint(unix_ms); !restored) {
    return restored;
  }
  memtable_.generations().note_stored_ops(applied_);
  if (auto restored = restore_conflicts(); !restored) {
    return restored;
  }
  if (!applied_.empty()) {
    strong_.note_gap();
    read_strong_state(newest_);
    strong_.drop_messages();
    read_shard_state();
  }
  recovering_ = true;  // a replay may exceed the memory limit: the same data was in memory before
  log_end_ = store_.state_position();
  log_.saved(log_end_);
  const LogBounds bounds = store_.bounds();
  for (std::uint64_t position = log_end_ + 1;
       position + (mutant("last_record_skipped") ? 1 : 0) <= bounds.last; ++position) {
    if (auto replayed = replay(position, unix_ms); !replayed) {
      return replayed;
    }
  }
  recovering_ = false;
  replay_left_undecided_ = memtable_.generations().any_undecided();
  conflicts_.forget_counts();
  entries_from_peers_ = 0;
  unsynced_.clear();
  unsynced_.emplace_back(log_end_, applied_);
  return {};
}

StoreResult<void> Group::restore_checkpoint(std::uint64_t unix_ms) {
  const auto stored = store_.get(checkpoint_key());
  if (!stored) {
    return std::unexpected(stored.error());
  }
  if (!*stored) {
    memtable_.filter().begin_empty();
    return {};
  }
  auto row = CheckpointRow::decode(**stored);
  if (!row) {
    return std::unexpected(StoreError{StoreError::Code::corruption,
                                      "the checkpoint row of the state database is corrupt; start "
                                      "with an empty directory and --join"});
  }
  for (const Origin& origin : row->origins) {
    origins_.intern(origin);
  }
  for (CellKey& place : row->orphans) {
    orphans_.note(std::move(place));
  }
  applied_ = row->applied();
  durable_.join(applied_);
  streams_ = std::move(row->streams);
  std::erase_if(streams_, [](const auto& s) { return s.second.n == 0; });  // without entries
  for (const auto& [origin, stream] : streams_) {
    newest_ = std::max(newest_, stream.hlc);
  }
  clock_.restore(row->hlc, unix_ms);
  has_tombstones_ = store_.snapshot()->scan(tombstone_rows_begin(), tombstone_rows_end())->valid();
  const auto derived = store_.get(derived_version_key());
  if (!derived) {
    return std::unexpected(derived.error());
  }
  underived_ = *derived != derived_version;
  return {};
}

StoreResult<void> Group::replay(std::uint64_t position, std::uint64_t unix_ms) {
  const auto bytes = store_.read_record(position);
  if (!bytes) {
    return std::unexpected(bytes.error());
  }
  auto record = *bytes ? Record::decode(**bytes) : std::nullopt;
  if (!record) {
    return std::unexpected(
        StoreError{StoreError::Code::corruption,
                   "log record " + std::to_string(position) +
                       " is missing or corrupt; start with an empty directory and --join"});
  }
  for (const Run& run : record->runs()) {
    const Admitted admitted = admit_one(run, unix_ms);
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
  record_ = Record{};  // the record is on disk already
  log_.add(position, *record);
  log_end_ = position;
  memtable_.eviction().evict();
  return {};
}

StoreResult<void> Group::reload(std::uint64_t unix_ms) {
  const Origin self = std::exchange(self_, {});
  const std::uint64_t from_peers = entries_from_peers_;
  const std::uint64_t cells_visited = memtable_.cells_visited();
  feed_waits_.wrote_everything(applied_);
  std::destroy_at(&memtable_);
  origins_ = {};
  std::construct_at(&memtable_, store_, origins_, limits_.memtable, &deadline_clocks_);
  memtable_.count_visits(cells_visited);
  streams_.clear();
  applied_.clear();
  conflicts_ = ConflictJournal(limits_.conflicts);
  answers_.clear();
  watched_keys_.wrote_everything();
  tracked_keys_.wrote_everything();
  blocked_keys_.wrote_everything();
  group_starts_.clear();
  stream_arrivals_.clear();
  restart_measuring();
  if (auto recovered = recover(unix_ms); !recovered) {
    return recovered;
  }
  entries_from_peers_ = from_peers;
  drop_sealed();
  begin(self, unix_ms);
  return {};
}

void Group::begin(const Origin& self, std::uint64_t unix_ms) {
  for (const auto& [origin, stream] : streams_) {
    if (origin.node == self.node) {
      // Restores our own timestamps in full. Those of other nodes move the clock only within limits
      // (R6.2).
      clock_.restore(stream.hlc, unix_ms);
    }
  }
  self_ = self;
  origins_.intern(self);
  streams_.try_emplace(self);
}

}  // namespace starling::replica
