#include "server/replica/replication/members/member_progress.h"

#include <algorithm>

#include "crdt/mutants.h"

namespace starling::replica {

MemberProgress::MemberProgress(const Group& group, const OwnStatus& own, const LinkTable& links,
                               const Members& members)
    : group_(group), own_(own), links_(links), members_(members) {}

// D is remembered for members only. Their number is limited, but any number of other nodes may
// connect.
void MemberProgress::note_vectors(Link& link, const VersionVector& applied,
                                  const VersionVector& durable) {
  link.applied = applied;
  link.inflow.may_offer = true;
  link.durable = durable;
  if (members_.find(link.node) != nullptr) {
    last_durable_[link.node] = durable;
  }
}

std::size_t MemberProgress::members_with(const VersionVector& upto) const {
  std::size_t members = 0;
  for (const auto& [id, link] : links_) {
    members += link.greeted && is_in_our_half(link) && upto.leq(link.applied) ? 1 : 0;
  }
  return members;
}

std::size_t MemberProgress::members_synced(const VersionVector& upto) const {
  return static_cast<std::size_t>(std::ranges::count_if(links_, [&](const auto& one) {
    return one.second.greeted && is_in_our_half(one.second) && upto.leq(one.second.durable);
  }));
}

const VersionVector& MemberProgress::durable_at(std::uint64_t node) const {
  static const VersionVector nothing;
  const auto known = last_durable_.find(node);
  return known == last_durable_.end() ? nothing : known->second;
}

// Empty while a member has applied a seal that this node lacks. This node may have more entries of
// the sealed origin than the members have agreed on. Then the members refuse it, and its log must
// remain for salvage (R8.2).
VersionVector MemberProgress::durable_everywhere() const {
  VersionVector lowest = group_.durable();
  for (const wire::Member& member : members_.all()) {
    if (member.node == own_.node || member.state != wire::MemberState::active ||
        mutant("truncate_eagerly")) {
      continue;
    }
    const VersionVector& there = durable_at(member.node);
    const bool sealed_more = std::ranges::any_of(there.seals(), [&](const auto& seal) {
      return seal.epoch > group_.applied().sealed_epoch(seal.node);
    });
    if (sealed_more) {
      return {};
    }
    lowest.meet(there);
  }
  return lowest;
}

// Nothing is stable while an ended origin is not sealed. Its process may have sent entries that its
// own disk lost in a power cut, so that only another member has them. This holds even if the new
// process of that node has written nothing yet (R9.2).
VersionVector MemberProgress::stable() const {
  if (mutant("gc_eager")) {
    return group_.applied();
  }
  std::map<std::uint64_t, Origin> living{{own_.node, group_.self()}};
  VersionVector lowest = group_.durable();
  for (const wire::Member& member : members_.all()) {
    if (member.node == own_.node || member.state != wire::MemberState::active) {
      continue;
    }
    const Link* link = links_.to(member.node);
    if (link == nullptr) {
      return {};
    }
    living.emplace(member.node, link->origin);
    // Entries that the member wrote before it had seen these ops may still be on their way.
    const VersionVector& there = durable_at(member.node);
    for (const auto& c : there.components()) {
      if (c.origin.node == member.node && !group_.applied().covers({c.origin, c.n}) &&
          !mutant("stab_overtake")) {
        return {};
      }
    }
    lowest.meet(there);
  }
  VersionVector stable;
  for (const auto& seal : lowest.seals()) {
    stable.seal(seal.node, seal.epoch);
  }
  for (const auto& c : group_.applied().components()) {
    const auto process = living.find(c.origin.node);
    if (process == living.end() && (!is_strong(c.origin) || mutant("strong_never_stable"))) {
      continue;  // of a forgotten node without a seal, or salvaged: more may come
    }
    if (process != living.end() && process->second != c.origin && !mutant("stab_ended_epoch")) {
      return {};
    }
    if (const std::uint64_t n = lowest.at(c.origin); n > 0) {
      stable.advance({c.origin, n});
    }
  }
  return stable;
}

// The other half is going to drop its copy.
bool MemberProgress::is_in_our_half(const Link& link) const {
  const ShardHalf* const half = group_.shard().half();
  return half == nullptr || half->has(link.node);
}

}  // namespace starling::replica
