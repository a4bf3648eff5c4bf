#include "server/replica/replication/members/membership.h"

#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replication/seals/salvage.h"

namespace starling::replica {

NodeIds writers_in(const VersionVector& vector) {
  NodeIds nodes;
  for (const auto& component : vector.components()) {
    if (!is_salvaged_name(component.origin)) {
      nodes.push_back(component.origin.node);
    }
  }
  for (const auto& seal : vector.seals()) {
    nodes.push_back(seal.node);
  }
  std::erase(nodes, strong_node);  // it is the same in every cluster
  return nodes;
}

Membership::Membership(Group& group, const Config& config, const OwnStatus& own,
                       const LinkTable& links, PeerOutbox& outbox, Members members,
                       NodeIds predecessors)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(std::move(members)),
      predecessors_(std::move(predecessors)) {
  wire::Member facts = self_facts();
  if (const wire::Member* known = members_.find(own_.node)) {
    facts.revision = known->revision;
    if (!(facts == *known)) {
      facts.revision = std::max(known->revision + 1, group_.clock().last());
    }
  } else {
    facts.revision = std::max<std::uint64_t>(1, group_.clock().last());
  }
  members_.merge(facts);
}

void Membership::learn(const std::vector<wire::Member>& facts) {
  for (const wire::Member& member : facts) {
    if (member.node == own_.node && member.state == wire::MemberState::left) {
      continue;  // this node was forgotten: a Goodbye will tell it
    }
    if (group_.shard().has_departed(member.node)) {
      continue;
    }
    if (member.node != own_.node) {
      report_if_full(member);
      const bool was_active =
          members_.find(member.node) != nullptr && !members_.has_left(member.node);
      members_changed_ = members_.merge(member) || members_changed_;
      if (was_active && members_.has_left(member.node)) {
        report_removal(member, "forgotten by another member");
      }
      continue;
    }
    // The peer has other facts about this node, with the same or a higher revision. Only a node
    // itself knows its current facts, so raise their revision to make them win.
    const wire::Member* own = members_.find(own_.node);
    if (own != nullptr && member.revision >= own->revision && !(member == *own)) {
      wire::Member corrected = *own;
      corrected.revision = member.revision + 1;
      members_changed_ = members_.merge(corrected) || members_changed_;
    }
  }
  if (members_changed_) {
    outbox_.want_tick();
  }
}

void Membership::mark_left(wire::Member member, const std::string& why, Now now) {
  member.state = wire::MemberState::left;
  member.revision = std::max(member.revision + 1, hlc_at(now.unix_ms));
  members_changed_ = members_.merge(member) || members_changed_;
  report_removal(member, why);
}

void Membership::report_removal(const wire::Member& member, const std::string& why) {
  outbox_.report(Severity::warning,
                 "member " + member.name + " (node " + std::to_string(member.node) + ") is " + why +
                     ": it is removed permanently, and its further writes are refused");
}

void Membership::drop_departed() {
  // They are not marked as `left`: that fact would spread to their own half.
  for (const std::uint64_t node : group_.shard().departed()) {
    if (const wire::Member* member = members_.find(node);
        member != nullptr && member->state == wire::MemberState::active) {
      mutant("other_half_forgotten") ? mark_left(*member, "forgotten", {}) : members_.erase(node);
      members_changed_ = true;
    }
  }
}

bool Membership::has_member_among(const NodeIds& nodes) const {
  return std::ranges::any_of(nodes, [&](std::uint64_t node) {
    return members_.find(node) != nullptr || group_.shard().has_departed(node);
  });
}

Expected<std::uint64_t> Membership::ready_member_named(const std::string& name) const {
  NodeIds found;
  for (const wire::Member& member : members_.all()) {
    const Link* const link = links_.to(member.node);
    if (member.name == name && (member.node == own_.node || (link != nullptr && link->ready))) {
      found.push_back(member.node);
    }
  }
  if (found.size() != 1) {
    return errors::conflict((found.empty() ? "no connected and ready member is called \""
                                           : "several members are called \"") +
                            name + "\"; `kvctl status` lists them");
  }
  return found.front();
}

// Only ready members count, because a new member may wait for that very work (seed 636).
bool Membership::is_first_ready_member() const {
  return own_.is_ready && std::ranges::none_of(links_, [&](const auto& one) {
           const Link& link = one.second;
           return link.ready && link.node < own_.node && members_.find(link.node) != nullptr &&
                  !members_.has_left(link.node);
         });
}

bool Membership::all_members_are_linked() const {
  return std::ranges::all_of(members_.all(), [&](const wire::Member& member) {
    return member.node == own_.node || member.state != wire::MemberState::active ||
           links_.has_link_to(member.node);
  });
}

bool Membership::all_members_have_parted() const {
  return all_members_are_linked() && std::ranges::all_of(links_, [&](const auto& one) {
           return !one.second.greeted || has_our_members(one.second);
         });
}

// A node that has not parted yet knows the members of both halves, and would pass on new ones.
bool Membership::has_our_members(const Link& link) const {
  const shard::ShardId ours = group_.shard().id();
  return link.shard.id == ours || link.shard.id == 0 || ours == 0;
}

bool Membership::knows_of_plan() const {
  return std::ranges::any_of(links_, [&](const auto& one) {
    return one.second.shard.half != 0 && one.second.shard.id == group_.shard().id();
  });
}

NodeIds Membership::predecessors_of(const VersionVector& cut, const NodeIds& inherited) const {
  NodeIds nodes = writers_in(cut);
  if (has_member_among(nodes)) {
    return {};
  }
  if (!has_member_among(inherited)) {  // else the data returns from a copy of this cluster
    nodes.insert(nodes.end(), inherited.begin(), inherited.end());
  }
  return nodes;
}

// Tells the peers at once, so that they know it before they get a restored key.
bool Membership::add_predecessors(NodeIds nodes) {
  nodes.insert(nodes.end(), predecessors_.begin(), predecessors_.end());
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
  if (nodes.size() > Members::capacity) {
    return false;
  }
  if (nodes != predecessors_) {
    predecessors_ = std::move(nodes);
    predecessors_changed_ = true;
    outbox_.want_tick();
    for (const auto& [connection, link] : links_) {
      outbox_.send(connection, wire::MemberFacts{members_.all(), predecessors_});
    }
  }
  return true;
}

bool Membership::take_members_changed() { return std::exchange(members_changed_, false); }

bool Membership::take_predecessors_changed() { return std::exchange(predecessors_changed_, false); }

wire::Member Membership::self_facts() const {
  return {own_.node,
          config_.name,
          config_.peer_address,
          config_.client_address,
          wire::MemberState::active,
          0};
}

// Reports this only once, because peers repeat their member lists every second.
void Membership::report_if_full(const wire::Member& member) {
  if (!members_.has_room_for(member.node) && !std::exchange(has_reported_full_, true)) {
    outbox_.report(Severity::error,
                   "the cluster has " + std::to_string(members_.size()) +
                       " members and no room for " + member.name +
                       " and others: nodes that are not members are not dialled and not "
                       "waited for; nodes that are gone for good still count");
  }
}

}  // namespace starling::replica
