// Tells the memtable which keys the state has, after a start with data or after many deletes.
#pragma once

#include <cstdint>

#include "server/replica/base/config.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint_scheduler.h"
#include "server/replica/snapshots/snapshot_queue.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling::replica {

// Jobs read one snapshot of the state, some rows each. After a start, until the last one has ended,
// the memtable looks on the disk for each key that it does not have, and so a write to a new key
// takes four times as long. A job that fails ends the walk, and nothing else changes. Runs on: main
// thread.
class FilterWalk {
 public:
  FilterWalk(const Store& store, const Config& config, Group& group, SnapshotQueue& jobs,
             const CheckpointScheduler& checkpoints)
      : store_(store), config_(config), group_(group), jobs_(jobs), checkpoints_(checkpoints) {}

  // Begins the next job if the memtable needs it. Call it only when jobs may start: one that waits
  // would keep its snapshot, and a replacement of the state waits for the end of all snapshots.
  void run();
  // Renews the filter if most of its keys are gone. Call it right after a freeze.
  void renew_if_stale();
  // The state is about to be replaced, or was. Lets go of the snapshot, and begins anew with the
  // next `run`.
  void begin_anew();

 private:
  void take(SnapshotJobDone done);

  const Store& store_;
  const Config& config_;
  Group& group_;
  SnapshotQueue& jobs_;
  const CheckpointScheduler& checkpoints_;
  std::uint64_t checkpoint_before_renewal_ = 0;  // the walk needs a later one
  std::uint64_t walk_ = 1;                       // the number of this walk
  bool has_job_ = false;
  bool has_failed_ = false;
  SnapshotJob::Params page_;  // of the next job; without a snapshot before the first one
};

}  // namespace starling::replica
