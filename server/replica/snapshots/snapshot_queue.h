// Queues and starts the jobs that read snapshots on another thread (R5.8).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>

#include "server/replica/base/clock.h"
#include "server/replica/checkpoint_scheduler.h"
#include "server/replica/effects.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// The snapshot or the files of an export or a backup are given up when its client is silent for so
// long.
inline constexpr std::uint64_t longest_pause_us = 30'000'000;

// A job that needs a new snapshot waits for a checkpoint, so that the snapshot has everything that
// this node had applied when the job was added. A job that continues an older snapshot begins in
// the same tick. A job fails if three checkpoints fail while it waits.
// Runs on: main thread.
class SnapshotQueue {
 public:
  using OnDone = std::function<void(SnapshotJobDone, Now)>;

  SnapshotQueue(const Group& group, CheckpointScheduler& checkpoints)
      : group_(group), checkpoints_(checkpoints) {}

  // True if requests of clients and peers should add no more jobs.
  [[nodiscard]] bool full() const { return waiting_.size() + running_.size() >= max_jobs; }
  // The queue gives the job its number.
  void add(SnapshotJob::Params job, OnDone on_done);
  void start_jobs(Effects& effects, Now now);
  // Ends the waiting jobs that continue an older snapshot, because the state will be replaced. A
  // scan waits for the new state instead.
  void release_snapshots(Now now);
  void done(SnapshotJobDone done, Now now);

 private:
  static constexpr std::size_t max_jobs = 64;
  static constexpr std::uint64_t max_failures = 3;

  struct WaitingJob {
    SnapshotJob::Params job;
    OnDone on_done;
    std::uint64_t after_checkpoint = 0;  // the job begins once this checkpoint is ingested
    std::uint64_t failures_before = 0;   // of checkpoints, when the job was added
  };

  static void fail(WaitingJob& waiting, StoreError error, Now now);

  const Group& group_;
  CheckpointScheduler& checkpoints_;
  std::deque<WaitingJob> waiting_;
  std::map<std::uint64_t, OnDone> running_;  // by the number of the job
  std::uint64_t last_job_ = 0;
};

}  // namespace starling::replica
