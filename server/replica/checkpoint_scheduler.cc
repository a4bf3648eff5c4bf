#include "server/replica/checkpoint_scheduler.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace starling::replica {
namespace {

constexpr std::uint64_t retry_stalled_us = 100'000;
// A failed checkpoint may have written much in vain, so the pauses grow.
constexpr std::uint64_t first_retry_us = 1'000'000;
constexpr std::uint64_t last_retry_us = 16'000'000;
constexpr std::uint64_t report_again_us = 3'600'000'000;
// Deletes free the disk only after a checkpoint.
constexpr std::chrono::milliseconds age_on_full_disk{5'000};
// A checkpoint frees memory and shortens the next start, so a load that has ended gets one soon.
constexpr std::uint64_t end_of_load_us = 3'000'000;
constexpr std::uint64_t load_share = 16;  // of the bytes that begin a checkpoint at once

std::uint64_t enough_bytes(const Config& config) {
  return std::min(config.checkpoint_bytes, config.memory_bytes / 4);
}

}  // namespace

// Requests a checkpoint at once in two cases. Replay has changed cells that are not in memory: only
// a checkpoint can tell whether these changes are conflicts. Or derived data is out of date (R4.1).
CheckpointScheduler::CheckpointScheduler(const Store& store, Group& group,
                                         const Replicator& replicator, const Config& config,
                                         PendingEffects& pending)
    : store_(store),
      group_(group),
      replicator_(replicator),
      config_(config),
      pending_(pending),
      requested_(group.memtable().generations().any_undecided() ||
                 group.checkpoint_progress().lacks_derived_data()),
      started_full_(group.full()),
      retry_us_(first_retry_us) {}

void CheckpointScheduler::request_now() {
  requested_ = true;
  not_before_us_ = 0;
}

bool CheckpointScheduler::request_unless_running() {
  if (group_.checkpointing()) {
    return true;
  }
  requested_ = true;
  return !postponed_ && failure_.empty() && !store_.checkpoint_stalled();
}

void CheckpointScheduler::note_memory() {
  was_full_ = was_full_ || group_.full();
  started_full_ = started_full_ && group_.full();
}

bool CheckpointScheduler::has_enough() const {
  return group_.dirty_bytes() >= enough_bytes(config_);
}

std::uint64_t CheckpointScheduler::due_at_us() const {
  const std::chrono::milliseconds age = store_.has_room_to_grow(0)
                                            ? config_.checkpoint_age
                                            : std::min(config_.checkpoint_age, age_on_full_disk);
  const std::uint64_t old_at = dirty_since_us_ + static_cast<std::uint64_t>(age.count()) * 1000;
  const bool is_load = had_enough_ || group_.dirty_bytes() >= enough_bytes(config_) / load_share;
  return is_load ? std::min(old_at, written_us_ + end_of_load_us) : old_at;
}

bool CheckpointScheduler::is_behind() const {
  return group_.full() || (group_.checkpointing() && has_enough());
}

// True if a checkpoint could drop counter tombstones now (R9.2). Searches at most once a second.
bool CheckpointScheduler::has_waste(Now now) {
  if (now.monotonic_us >= look_for_waste_us_) {
    look_for_waste_us_ = now.monotonic_us + 1'000'000;
    has_waste_ =
        group_.checkpoint_progress().has_tombstones() &&
        group_.checkpoint_progress().can_delete_tombstones(replicator_.progress().stable());
  }
  return has_waste_;
}

void CheckpointScheduler::run(bool postponed, Effects& effects, Now now) {
  postponed_ = postponed;
  if (!group_.dirty() && !has_waste(now)) {
    dirty_since_us_ = 0;
    requested_ = false;
    return;
  }
  if (dirty_since_us_ == 0) {
    dirty_since_us_ = now.monotonic_us;
  }
  if (group_.log_position() != log_position_) {
    log_position_ = group_.log_position();
    written_us_ = now.monotonic_us;
  }
  requested_ = requested_ || group_.memtable().checkpoints().has_slow_walks();
  if (const std::uint64_t due_at = due_at_us();
      !requested_ && !has_enough() && now.monotonic_us < due_at) {
    pending_.wake_at(due_at);
    return;
  }
  if (group_.checkpointing() || postponed) {
    return;  // the running checkpoint or transfer brings a tick when it ends
  }
  if (now.monotonic_us < not_before_us_) {
    pending_.wake_at(not_before_us_);
    return;
  }
  if (store_.checkpoint_stalled()) {
    not_before_us_ = now.monotonic_us + retry_stalled_us;
    pending_.wake_at(not_before_us_);
    return;
  }
  requested_ = false;
  has_waste_ = false;
  had_enough_ = has_enough();
  dirty_since_us_ = 0;
  // If a checkpoint of blind writes falls behind, writers read their keys, which costs much more.
  effects.checkpoint_is_urgent =
      std::exchange(was_full_, false) ||
      (had_enough_ && group_.memtable().generations().live().has_blind_writes);
  effects.checkpoint = group_.checkpoint(group_.stamp_ms(now), replicator_.progress().stable());
}

void CheckpointScheduler::done(const CheckpointDone& done, Now now) {
  group_.checkpoint_done(done);
  quarantined_ += done.quarantined;
  if (done.error) {
    fail(done.error->message, now);
    return;
  }
  ingested_ = done.number;
  failure_.clear();
  retry_us_ = first_retry_us;
  if (std::exchange(report_after_us_, 0) > 0) {
    pending_.report(Severity::info, "checkpoints succeed again");
  }
}

void CheckpointScheduler::fail(const std::string& why, Now now) {
  ++failures_;
  failure_ = why;
  requested_ = true;
  not_before_us_ = now.monotonic_us + retry_us_;
  retry_us_ = std::min(2 * retry_us_, last_retry_us);
  if (now.monotonic_us >= report_after_us_) {
    report_after_us_ = now.monotonic_us + report_again_us;
    pending_.report(Severity::error, "a checkpoint failed and will be tried again: " + why);
  }
}

}  // namespace starling::replica
