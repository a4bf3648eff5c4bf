// Removes old records from the log (R5.7, R7.4).
#pragma once

#include <cstdint>

#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/checkpoint_scheduler.h"
#include "server/replica/effects.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/state_machine/group.h"
#include "server/replica/state_machine/truncation_points.h"
#include "storage/store.h"

namespace starling::replica {

// Records go as soon as every member has them on its disk, and the retention of the feed has passed
// (R13.5). Others are kept up
// to a budget; beyond it, that member needs a state transfer. Only records below W may go. If
// clients overwrite the same few keys, the log grows while little is dirty: then this class
// requests a checkpoint. A node that is refused for good keeps its whole log, because no other node
// has all of it (R8.2).
// Runs on: main thread.
class LogTruncation {
 public:
  LogTruncation(const Store& store, const Group& group, Replicator& replicator,
                const Config& config, CheckpointScheduler& checkpoints, Now now);

  // Notes the present end of the log for a later cut. Call this when a checkpoint begins.
  void add_point(Now now);
  void note_reader(Now now) { reader_until_us_ = now.monotonic_us + reader_retention_us; }
  // True at most once a second, and never on a node that is refused for good.
  [[nodiscard]] bool is_due(Now now);
  // Cuts the log if it can. `needed`: records behind this position stay.
  void run(std::uint64_t needed, Effects& effects, Now now);

  // The size that the log may reach: the budget, or the size of a checkpoint if that is greater.
  [[nodiscard]] std::uint64_t max_bytes() const;
  // The bytes of the log that are kept for a member with this D.
  [[nodiscard]] std::uint64_t bytes_kept_for(const VersionVector& durable) const;

 private:
  // The least retention while the feed has readers, which are always a little behind.
  static constexpr std::uint64_t reader_retention_us = 60 * second_us;

  const Store& store_;
  const Group& group_;
  Replicator& replicator_;
  const Config& config_;
  CheckpointScheduler& checkpoints_;

  TruncationPoints points_;
  std::uint64_t not_before_us_ = 0;
  std::uint64_t reader_until_us_ = 0;
};

}  // namespace starling::replica
