// Freezes the state of a group for a checkpoint, and takes the result.
#include <memory>
#include <utility>

#include "server/replica/state_machine/group.h"

namespace starling::replica {

std::size_t Group::dirty_bytes() const {
  return state_.memtable.checkpoints().dirty_bytes() + answers_.live_bytes();
}

bool Group::full() const { return state_.memtable.checkpoints().full(answers_.bytes()); }

bool Group::dirty() const {
  return state_.memtable.checkpoints().dirty() || log_.position() > store_.state_position() ||
         checkpoints_.lacks_derived_data();
}

std::unique_ptr<CheckpointJob> Group::checkpoint(std::uint64_t unix_ms,
                                                 const VersionVector& stable) {
  auto meta = std::make_unique<CheckpointMeta>();
  meta->row.streams = state_.streams;
  meta->row.seals.assign(state_.applied.seals().begin(), state_.applied.seals().end());
  meta->row.origins = state_.origins.origins();
  meta->row.hlc = clock_.last();
  meta->row.stable = stable;
  meta->row.orphans = conflicts_.orphans().places();
  meta->gc_from = checkpoints_.gc_from();
  meta->index_passed_ms = state_.memtable.expiry_queue().passed_ms();
  meta->places = log_.index().take_unsaved();
  meta->outcomes = answers_.freeze();
  meta->conflicts = conflicts_.journal().take_rows();
  meta->conflict_limits = conflicts_.journal().limits();
  meta->sort_bytes = limits_.sort_bytes;
  meta->log_first = store_.bounds().first;
  meta->now_hour = hour_of(hlc_at(unix_ms));
  state_.memtable.checkpoints().note_stable(stable);
  return std::make_unique<CheckpointJob>(
      checkpoints_.begin(log_.position(), state_.applied), log_.position(),
      state_.memtable.checkpoints().freeze(log_.position(), state_.applied), std::move(meta));
}

void Group::checkpoint_advanced(const CheckpointAdvanced& advanced) {
  if (advanced.number == checkpoints_.number() && state_.memtable.checkpoints().freezing()) {
    state_.memtable.generations().release_below(advanced.key_hash);
  }
}

void Group::checkpoint_done(const CheckpointDone& done) {
  state_.memtable.checkpoints().done(!done.error);
  conflicts_.checkpoint_done(done);
  if (done.error) {
    log_.index().unsaved();
  } else {
    log_.index().saved(checkpoints_.frozen_position());
    checkpoints_.succeeded(done);
  }
  answers_.checkpoint_done(!done.error, state_.memtable.garbage());
  state_.memtable.eviction().evict();
}

}  // namespace starling::replica
