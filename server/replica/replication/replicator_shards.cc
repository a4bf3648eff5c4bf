// Only nodes of one shard replicate with each other (R11.2).
#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replication/replicator.h"

namespace starling::replica {
namespace {

// True if `member` has data of the same cluster, but lacks the entry of `kvctl shard init`.
bool lacks_first_claim(const wire::ShardTag& member, const wire::ShardTag& shard) {
  return member.id == 0 && !member.is_new && shard.epoch == 1;
}

bool may_replicate(const wire::ShardTag& ours, const wire::ShardTag& theirs, bool share_members) {
  return is_same_shard(ours, theirs) || mutant("shards_replicate") ||
         (share_members && (lacks_first_claim(ours, theirs) || lacks_first_claim(theirs, ours)));
}

}  // namespace

// A new node takes the id of the first shard that it reaches, and dials again. So no other shard
// ever counts it as a member.
bool Replicator::admits_shard(Link& link, const wire::Hello& hello, Now now) {
  const wire::ShardTag ours = group_.shard_tag();
  const wire::ShardTag& theirs = hello.shard;
  if (ours.is_new && (link.outbound || config_.join.empty()) &&
      (theirs.id != 0 || (theirs.epoch > ours.epoch && !ready_))) {
    group_.shard().adopt(theirs);
  }
  const bool share_members = std::ranges::any_of(hello.members, [&](const wire::Member& member) {
    return members_.find(member.node) != nullptr || group_.shard().has_departed(member.node);
  });
  if (may_replicate(ours, theirs, share_members)) {
    return true;
  }
  if (ours.id == 0 && !ours.is_new) {
    return false;  // its Goodbye follows
  }
  if (theirs.id != 0 || theirs.is_new) {
    if (!ours.is_new && !theirs.is_new) {
      note_dial_problem(link, "a node of another shard answers there");
      note_join_problem(link.dialed, "it belongs to another shard; --meet connects shards");
    }
    disconnect(link, now);
  } else if (share_members) {
    end(link, wire::Goodbye::Reason::ended, "its shard was split without it", now);
  } else {
    end(link, wire::Goodbye::Reason::wrong_cluster,
        "this is a shard, and a node can join it only with an empty directory", now);
  }
  return false;
}

void Replicator::disconnect(const Link& link, Now now) {
  closes_.push_back({link.connection});
  dial_later(link, now);
  lose(link);
  look_around_us_ = 0;
  wants_tick_ = true;
}

// A node that has not parted yet knows the members of both halves, and would pass on new ones.
bool Replicator::has_our_members(const Link& link) const {
  const shard::ShardId ours = group_.shard().id();
  return link.shard.id == ours || link.shard.id == 0 || ours == 0;
}

void Replicator::drop_other_shards(Now now) {
  const ShardState& shard = group_.shard();
  shard_revision_ = shard.revision();
  const wire::ShardTag ours = group_.shard_tag();
  const bool keeps_links = mutant("only_writer_parts") && shard.dots().at(group_.self()) == 0;
  for (auto next = links_.begin(); next != links_.end() && !keeps_links;) {
    const Link& link = (next++)->second;
    if (link.greeted ? !may_replicate(ours, link.shard, true) : link.told_shard.id != ours.id) {
      disconnect(link, now);
    }
  }
  // They are not marked as `left`: that fact would spread to their own half.
  for (const std::uint64_t node : shard.departed()) {
    if (const wire::Member* member = members_.find(node);
        member != nullptr && member->state == wire::MemberState::active) {
      mutant("other_half_forgotten") ? forget(*member, "forgotten") : members_.erase(node);
      members_changed_ = true;
    }
  }
}

bool Replicator::all_members_have_parted() const {
  return all_members_are_linked() && std::ranges::all_of(links_, [&](const auto& one) {
           return !one.second.greeted || has_our_members(one.second);
         });
}

// The other half is going to drop its copy.
bool Replicator::is_in_our_half(const Link& link) const {
  const ShardHalf* const half = group_.shard().half();
  return half == nullptr || half->has(link.node);
}

std::string Replicator::would_empty_half(const std::vector<wire::Member>& away) const {
  const SplitPlan* const plan = group_.shard().plan();
  if (plan == nullptr || mutant("last_of_half_forgotten")) {
    return {};
  }
  const auto is_gone = [&](std::uint64_t node) {
    return members_.has_left(node) || std::ranges::count(away, node, &wire::Member::node) > 0;
  };
  for (const ShardHalf* half : {&plan->stays, &plan->moves}) {
    if (std::ranges::all_of(half->members, is_gone)) {
      return "the split would have no member for shard " + half->claim.name +
             "; join a new node first, and run `kvctl shard assign " + half->claim.name + "` there";
    }
  }
  return {};
}

bool Replicator::knows_of_plan() const {
  return std::ranges::any_of(links_, [&](const auto& one) {
    return one.second.shard.half != 0 && one.second.shard.id == group_.shard().id();
  });
}

bool Replicator::release(ConnectionId connection) {
  const auto link = links_.find(connection);
  if (link == links_.end() || link->second.greeted || link->second.outbound) {
    return false;
  }
  links_.erase(link);
  return true;
}

}  // namespace starling::replica
