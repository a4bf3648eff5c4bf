// Lets a client keep its writes while a split moves it to another member (R11.5).
#pragma once

#include <cstdint>
#include <map>

#include "server/replica/fitness_monitor.h"

namespace starling::replica {

// The former owner of a slot redirects a client only to a member that has its writes from before
// the plan. The new half runs no request until it has those of all connected members, because
// clients also find it by the slot map.
// Runs on: main thread.
class Handover {
 public:
  Handover(const Group& group, const Replicator& replicator, const FitnessMonitor& fitness)
      : group_(group), replicator_(replicator), fitness_(fitness) {}

  void update(Now now);  // in each tick of a node with shards
  // A guest link has told a plan that does not move this node.
  void set_stays(bool stays) { stays_ = stays; }

  // True while requests for ordinary keys must wait.
  [[nodiscard]] bool holds_requests(Now now) const {
    return group_.shard().id() != 0 && may_lack_writes(now);
  }
  // False for a member of the other half that lacks this node's writes from before the plan.
  [[nodiscard]] bool may_redirect_to(std::uint64_t node) const;

 private:
  [[nodiscard]] bool may_lack_writes(Now now) const;
  [[nodiscard]] bool follows(const SplitPlan& plan) const {
    return new_shard_ == plan.moves.claim.id;
  }

  const Group& group_;
  const Replicator& replicator_;
  const FitnessMonitor& fitness_;
  bool stays_ = false;
  shard::ShardId new_shard_ = 0;  // identifies the plan to which the other fields belong
  std::uint64_t planned_us_ = 0;
  VersionVector before_plan_;  // V of this node when it had just applied the plan
  std::map<ConnectionId, VersionVector> before_plan_at_;  // the same of the members
  bool has_earlier_writes_ = false;
};

}  // namespace starling::replica
