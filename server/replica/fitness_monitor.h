// Decides how fit this node and the connected members are for clients (R14.1).
#pragma once

#include <cstdint>
#include <optional>

#include "server/replica/checkpoint_scheduler.h"
#include "server/replica/readiness.h"
#include "wire/shard/fitness.h"

namespace starling::replica {

// A node is fit if it serves clients, can store their writes, and has the writes of the connected
// members. Fitness only ranks nodes: an unfit one serves the clients that come to it.
// Runs on: main thread.
class FitnessMonitor {
 public:
  FitnessMonitor(const Store& store, const Config& config, const Group& group,
                 const Replicator& replicator, const Readiness& readiness,
                 const CheckpointScheduler& checkpoints, Now now)
      : store_(store),
        config_(config),
        group_(group),
        replicator_(replicator),
        readiness_(readiness),
        checkpoints_(checkpoints),
        updated_us_(now.monotonic_us),
        probing_since_us_(now.monotonic_us) {}

  // Call this in each tick, when the effects have its record and its checkpoint.
  // `without_leader_us` is 0 unless there are strong keys.
  void update(const Effects& effects, std::uint64_t without_leader_us, Now now);
  void synced(std::uint64_t position);

  [[nodiscard]] Fitness own(Now now) const;
  [[nodiscard]] Fitness of(const Link& link, Now now) const;
  // True if clients of this node could go to a fit member.
  [[nodiscard]] bool hears_fit_member(Now now) const;
  // A connected node that was last heard at `heard_us` counts as silent.
  [[nodiscard]] bool is_silent(std::uint64_t heard_us, Now now) const;

  // True after a start, and after the process has stood still, until it has tried every member.
  // Meanwhile it cannot know what it has missed.
  [[nodiscard]] bool is_probing(Now now) const;
  // The link of a member whose writes this node lacks; null if there is none.
  [[nodiscard]] const Link* member_ahead(Now now) const;
  // True if this process has had the writes of the connected members at some time.
  [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }
  // True if strong keys have had no leader here for longer than an election takes.
  [[nodiscard]] bool lacks_leader() const { return lacks_leader_; }
  // True if a sync, or a checkpoint for which writes wait, takes too long or has just done so.
  [[nodiscard]] bool is_disk_stalled(Now now) const { return now.monotonic_us < stalled_until_us_; }

 private:
  void watch_disk(const Effects& effects, std::uint64_t passed_us, Now now);
  [[nodiscard]] bool has_probed(Now now) const;

  const Store& store_;
  const Config& config_;
  const Group& group_;
  const Replicator& replicator_;
  const Readiness& readiness_;
  const CheckpointScheduler& checkpoints_;
  std::uint64_t updated_us_;
  std::optional<std::uint64_t> probing_since_us_;
  bool has_caught_up_ = false;
  bool lacks_leader_ = false;

  // Positions of the log.
  std::uint64_t synced_ = 0;
  std::uint64_t requested_ = 0;  // is to be synced, whatever --sync says
  std::uint64_t awaited_ = 0;    // its sync has taken `sync_wait_us_` so far
  std::uint64_t sync_wait_us_ = 0;
  std::uint64_t memory_wait_us_ = 0;
  std::uint64_t stalled_until_us_ = 0;
};

}  // namespace starling::replica
