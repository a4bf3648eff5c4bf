#include "server/replica/replication/members/member_removal.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"

namespace starling::replica {

MemberRemoval::MemberRemoval(const Group& group, const OwnStatus& own, LinkTable& links,
                             PeerOutbox& outbox, const Members& members, Membership& membership,
                             const Connections& connections, Sealer& sealer)
    : group_(group),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(members),
      membership_(membership),
      connections_(connections),
      sealer_(sealer) {}

Expected<void> MemberRemoval::forget(const std::vector<std::string>& names, bool force, Now now) {
  std::vector<wire::Member> away;
  for (const std::string& name : names) {
    const auto meant = TRY(unreachable_named(name));
    away.insert(away.end(), meant.begin(), meant.end());
  }
  for (const wire::Member& member : away) {
    if (is_voter(member.node)) {
      return errors::conflict(
          member.name +
          " is a voter of strong keys; name other voters first with `kvctl strong voters`");
    }
  }
  TRY(check_split_halves(away));
  if (auto majority = check_majority(); !majority && !force) {
    return majority;
  }
  for (const wire::Member& member : away) {
    if (const std::string sign = sign_of_life(member.node); !sign.empty() && !force) {
      return errors::conflict(
          member.name + " may still serve clients: " + sign +
          "; repair the network or stop that node first, or expel it for good with --force");
    }
  }
  for (const wire::Member& member : away) {
    membership_.mark_left(member, "forgotten", now);
  }
  outbox_.check_now();
  return {};
}

// Only a node that sees most members may forget one. Otherwise two halves of a cluster would forget
// each other.
std::vector<std::uint64_t> MemberRemoval::removable() const {
  std::size_t active = 0;
  std::vector<std::uint64_t> away;
  for (const wire::Member& member : members_.all()) {
    if (member.state == wire::MemberState::active) {
      ++active;
      if (member.node != own_.node && !links_.has_link_to(member.node)) {
        away.push_back(member.node);
      }
    }
  }
  // An absent half of a split may be the only one that takes the writes of its slots (R11.5).
  if (away.size() * 2 >= active ||
      (group_.shard().plan() != nullptr && !mutant("split_forgets_members"))) {
    return {};
  }
  std::erase_if(away, [&](std::uint64_t node) { return is_voter(node); });
  return away;
}

std::optional<std::uint64_t> MemberRemoval::removal_in_ms(std::uint64_t node, Now now) const {
  if (std::ranges::count(removable(), node) == 0 || link_connected_to(node) != nullptr) {
    return std::nullopt;
  }
  return connections_.until_away_limit_us(node, now).transform([](auto us) { return us / 1000; });
}

void MemberRemoval::forget_long_away(Now now) {
  for (const std::uint64_t node : removable()) {
    if (connections_.exceeds_away_limit(node, now) && is_unreachable_for_all(node, now)) {
      membership_.mark_left(*members_.find(node),
                            "unreachable for longer than --away-limit, and forgotten", now);
    }
  }
}

Expected<void> MemberRemoval::check_split_halves(const std::vector<wire::Member>& away) const {
  const SplitPlan* const plan = group_.shard().plan();
  if (plan == nullptr || mutant("last_of_half_forgotten")) {
    return {};
  }
  const auto is_gone = [&](std::uint64_t node) {
    return members_.has_left(node) || std::ranges::count(away, node, &wire::Member::node) > 0;
  };
  for (const ShardHalf* half : {&plan->stays, &plan->moves}) {
    if (std::ranges::all_of(half->members, is_gone)) {
      return errors::conflict("the split would have no member for shard " + half->claim.name +
                              "; join a new node first, and run `kvctl shard assign " +
                              half->claim.name + "` there");
    }
  }
  return {};
}

std::string MemberRemoval::sign_of_life(std::uint64_t node) const {
  if (const Link* const link = link_connected_to(node)) {
    return link->name + " is connected to it";
  }
  for (const wire::Member& member : members_.all()) {
    if (member.state == wire::MemberState::active && member.node != own_.node &&
        !links_.has_link_to(member.node) && link_connected_to(member.node) != nullptr) {
      return member.name + " runs but is unreachable from this node, and may be connected to it";
    }
  }
  return {};
}

// Two unreachable voters of three may go on committing, whatever most members think (R10.8).
bool MemberRemoval::is_voter(std::uint64_t node) const {
  return group_.strong().is_voter(node) && !mutant("voter_forgotten");
}

// Fails if this node does not reach a majority of the members.
// A node that is cut off would decide alone where the origins of the forgotten member end. The
// other members may decide otherwise, and then the two sides refuse each other's entries for good
// (R8.1).
// A missing member does not count if a connected member has its name: it came back with an empty
// disk.
Expected<void> MemberRemoval::check_majority() const {
  std::set<std::string_view> seen;
  std::vector<std::string_view> missed;
  for (const wire::Member& member : members_.all()) {
    if (member.state == wire::MemberState::active) {
      const bool up = member.node == own_.node || links_.has_link_to(member.node);
      up ? (void)seen.insert(member.name) : missed.push_back(member.name);
    }
  }
  std::erase_if(missed, [&](std::string_view name) { return seen.contains(name); });
  if (missed.size() < seen.size()) {
    return {};
  }
  return errors::conflict(
      "this node sees only " + std::to_string(seen.size()) + " of " +
      std::to_string(seen.size() + missed.size()) +
      " members: if it is partitioned, it would forget what others still have; run it on a node "
      "that sees more of them, or with --force if they are gone for good");
}

Expected<std::vector<wire::Member>> MemberRemoval::unreachable_named(std::string_view name) const {
  std::vector<wire::Member> away;
  bool replaced = false;  // by a connected member with the same name
  for (const wire::Member& member : members_.all()) {
    const bool meant = member.name == name || std::to_string(member.node) == name;
    if (!meant || member.state != wire::MemberState::active) {
      continue;
    }
    const bool up = member.node == own_.node || links_.has_link_to(member.node);
    replaced = replaced || up;
    if (!up) {
      away.push_back(member);
    }
  }
  if (away.empty()) {
    return errors::unknown(
        "no member called \"" + std::string(name) +
        "\" is unreachable; `kvctl status` lists them, and a connected member cannot be forgotten");
  }
  if (away.size() > 1 && !replaced) {
    return errors::conflict("several members called \"" + std::string(name) +
                            "\" are unreachable; one may have taken the place of another: give its "
                            "node id, as in `kvctl status -o json`");
  }
  return away;
}

const Link* MemberRemoval::link_connected_to(std::uint64_t node) const {
  for (const auto& [connection, link] : links_) {
    if (std::ranges::find(link.linked, node) != link.linked.end() &&
        !mutant("forgets_heard_member")) {
      return &link;
    }
  }
  return nullptr;
}

// True if all connected members miss the node, too. A broken link alone does not show that the node
// is down. A member confirms that the node has ended only if it has not heard the node for
// --away-limit (see may_be_alive).
bool MemberRemoval::is_unreachable_for_all(std::uint64_t node, Now now) {
  constexpr std::uint64_t soon_us = 3 * second_us;
  bool all = true;
  for (auto& [connection, link] : links_) {
    const auto& [asked_us, heard_us, report] = link.seal_reports[node];
    if (link.greeted && (report.epoch != all_epochs || now.monotonic_us >= heard_us + soon_us)) {
      all = false;
      sealer_.request_report(link, sealer_.report_on(node, all_epochs, true), now);
    }
  }
  return all;
}

}  // namespace starling::replica
