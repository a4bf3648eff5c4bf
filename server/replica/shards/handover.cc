#include "server/replica/shards/handover.h"

#include <algorithm>

#include "crdt/mutants.h"

namespace starling::replica {

void Handover::update(Now now) {
  // A member may be unable to apply the plan. Its later writes are then concurrent ones.
  constexpr std::uint64_t max_plan_wait_us = 5 * second_us;
  const SplitPlan* const plan = group_.shard().plan();
  if (plan == nullptr) {
    return;
  }
  if (!follows(*plan)) {
    new_shard_ = plan->moves.claim.id;
    planned_us_ = now.monotonic_us;
    before_plan_ = group_.applied();
    before_plan_at_.clear();
    has_earlier_writes_ = false;
  }
  if (has_earlier_writes_ || fitness_.is_probing(now)) {
    return;
  }
  has_earlier_writes_ = true;
  for (const Link* link : replicator_.links()) {
    if (link->shard.half != 0 || now.monotonic_us >= planned_us_ + max_plan_wait_us) {
      before_plan_at_.try_emplace(link->connection, link->applied);
    }
    const auto earlier = before_plan_at_.find(link->connection);
    has_earlier_writes_ &=
        earlier != before_plan_at_.end() && earlier->second.leq(group_.applied());
  }
}

// The slot map names a member of the new half that lacks the plan if the half has no other one.
bool Handover::may_lack_writes(Now now) const {
  const ShardState& shard = group_.shard();
  if (mutant("new_half_serves_at_once")) {
    return false;
  }
  if (fitness_.is_probing(now)) {
    return true;
  }
  if (const SplitPlan* plan = shard.plan()) {
    return plan->moves.has(group_.self().node) && !(follows(*plan) && has_earlier_writes_);
  }
  return !stays_ && replicator_.membership().knows_of_plan() && group_.has_room(0);
}

bool Handover::may_redirect_to(std::uint64_t node) const {
  const ShardState& shard = group_.shard();
  if (shard.half() == nullptr || shard.half()->has(node) || mutant("redirect_overtakes_writes")) {
    return true;
  }
  const Link* const link = replicator_.link_to(node);
  return link == nullptr || (follows(*shard.plan()) && before_plan_.leq(link->applied));
}

}  // namespace starling::replica
