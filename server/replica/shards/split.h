// Takes a split from its plan to the end of the sweep (R11.6, R11.7).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/replica/pending_effects.h"
#include "server/replica/shards/guest_links.h"
#include "server/replica/shards/shard_view.h"
#include "server/replica/shards/sweep.h"

namespace starling::replica {

// Every member does the same, and none coordinates. The settings of the shard say how far the split
// has come, so a restart only repeats a wait.
// Runs on: main thread.
class Split {
 public:
  Split(Group& group, Replicator& replicator, const SlotMap& map, const GuestLinks& guests,
        PendingEffects& pending)
      : group_(group), replicator_(replicator), map_(map), guests_(guests), pending_(pending) {}

  // Call these before the record is taken: `poll` several times a second, `sweep` in each tick.
  void poll(Now now);
  void sweep(Now now);
  // Empty if no split is under way.
  [[nodiscard]] const std::optional<SplitProgress>& progress() const { return progress_; }

 private:
  // The wait for one plan and one member list.
  struct Collection {
    VersionVector plan;
    std::uint64_t members_hash = 0;
    // The first D of each member that has the plan. A later one would always be ahead of our V.
    std::map<ConnectionId, VersionVector> confirmed{};
    std::optional<VersionVector> collected{};
  };

  [[nodiscard]] SplitProgress follow_plan(const SplitPlan& plan, Now now);
  // Each of these returns what the step waits for, for people; empty if the step is complete.
  [[nodiscard]] std::string collect(const SplitPlan& plan);
  [[nodiscard]] std::string collect_from(const wire::Member& member, const SplitPlan& plan);
  [[nodiscard]] std::string collect_strong(const SplitPlan& plan) const;
  [[nodiscard]] std::string spread();
  [[nodiscard]] std::string part(Now now);
  [[nodiscard]] std::string await_parting(const shard::Claim& sibling) const;

  [[nodiscard]] SplitProgress follow_parting(const ShardSettings& settings);
  [[nodiscard]] bool needs_sweep(const ShardSettings& settings) const;

  Group& group_;
  Replicator& replicator_;
  const SlotMap& map_;
  const GuestLinks& guests_;
  PendingEffects& pending_;
  Collection collection_;
  std::optional<Sweep> sweep_;
  std::uint64_t next_sweep_us_ = 0;
  std::string sweep_problem_;
  std::optional<SplitProgress> progress_;
};

}  // namespace starling::replica
