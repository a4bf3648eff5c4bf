// Reads small objects into memory after a start, while the node serves (R5.3, decision 0060).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/replica/base/config.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint_scheduler.h"
#include "server/replica/pending_effects.h"
#include "server/replica/snapshots/snapshot_queue.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling::replica {

// Jobs read the state page by page, each from a new snapshot. A page is read again if a checkpoint
// has ended meanwhile. So the memtable gets the rows that a command would read at that moment.
// No answer depends on the preload, so it just ends if a job fails. Runs on: main thread.
class Preload {
 public:
  Preload(const Store& store, const Config& config, Group& group, SnapshotQueue& jobs,
          const CheckpointScheduler& checkpoints, PendingEffects& pending)
      : store_(store),
        config_(config),
        group_(group),
        jobs_(jobs),
        checkpoints_(checkpoints),
        pending_(pending) {
    begin_anew();
  }

  // Begins the next job, if there is one. Call it only when jobs may start.
  void run();
  // Call it when the group has a new memtable.
  void begin_anew();

 private:
  struct Walk {
    std::string cursor;
    std::uint64_t keys = 0;
    std::uint64_t checkpoint = 0;  // the last one before the job
    bool has_job = false;
  };

  void take(SnapshotJobDone done);
  void end(std::string_view why);

  const Store& store_;
  const Config& config_;
  Group& group_;
  SnapshotQueue& jobs_;
  const CheckpointScheduler& checkpoints_;
  PendingEffects& pending_;
  std::optional<Walk> walk_;
  std::uint64_t walk_number_ = 0;
};

}  // namespace starling::replica
