// The end of a tick: its record for the log, and the checkpoints.
#include <memory>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

Group::Written Group::take_record() {
  json_cache_ = {};
  Written written;
  written.position = ++log_end_;
  written.bytes = record_.encode();
  log_.add(written.position, record_);
  for (Run& run : std::exchange(record_, {}).take_runs()) {
    if (run.origin == self_) {
      written.own.push_back(std::move(run));
    } else if (is_strong(run.origin)) {
      written.strong.push_back(std::move(run));
    }
  }
  // Limits the positions that wait for a sync. At the limit, D moves in larger steps.
  constexpr std::size_t max_unsynced = 4096;
  if (unsynced_.size() == max_unsynced) {
    unsynced_.pop_back();
  }
  unsynced_.emplace_back(written.position, applied_);
  return written;
}

void Group::synced(std::uint64_t position) {
  while (!unsynced_.empty() && unsynced_.front().first <= position) {
    durable_.join(unsynced_.front().second);
    unsynced_.pop_front();
  }
}

std::size_t Group::dirty_bytes() const {
  return memtable_.checkpoints().dirty_bytes() + answers_.live_bytes();
}

bool Group::full() const { return memtable_.checkpoints().full(answers_.bytes()); }

bool Group::dirty() const {
  return memtable_.checkpoints().dirty() || log_end_ > store_.state_position() || underived_;
}

std::unique_ptr<CheckpointJob> Group::checkpoint(std::uint64_t unix_ms,
                                                 const VersionVector& stable) {
  auto meta = std::make_unique<CheckpointMeta>();
  meta->row.streams = streams_;
  meta->row.seals.assign(applied_.seals().begin(), applied_.seals().end());
  meta->row.origins = origins_.origins();
  meta->row.hlc = clock_.last();
  meta->row.stable = stable;
  meta->row.orphans = orphans_.places();
  meta->gc_from = gc_from_;
  meta->index_passed_ms = memtable_.expiry_queue().passed_ms();
  meta->places = log_.take_unsaved();
  meta->outcomes = answers_.freeze();
  meta->conflicts = conflicts_.take_rows();
  meta->conflict_limits = conflicts_.limits();
  meta->sort_bytes = limits_.sort_bytes;
  meta->log_first = store_.bounds().first;
  meta->now_hour = hour_of(hlc_at(unix_ms));
  memtable_.checkpoints().note_stable(stable);
  frozen_position_ = log_end_;
  frozen_applied_ = applied_;
  return std::make_unique<CheckpointJob>(++checkpoint_number_, log_end_,
                                         memtable_.checkpoints().freeze(log_end_, applied_),
                                         std::move(meta));
}

void Group::checkpoint_done(const CheckpointDone& done) {
  memtable_.checkpoints().done(!done.error);
  conflicts_.rows_written(!done.error);
  for (const Conflict& conflict : done.conflicts) {
    conflicts_.note_stored(conflict);
  }
  if (done.conflicts_dropped > 0 && !done.error) {
    conflicts_.note_dropped(done.conflicts_dropped, done.conflicts_dropped_up_to);
  }
  if (done.error) {
    log_.unsaved();
  } else {
    log_.saved(frozen_position_);
    has_tombstones_ = done.has_tombstones;
    tombstone_resets_ = frozen_applied_;
    gc_from_ = done.gc_next;
    replay_left_undecided_ = false;
    underived_ = false;
  }
  answers_.checkpoint_done(!done.error, memtable_.garbage());
  memtable_.eviction().evict();
}

}  // namespace starling::replica
