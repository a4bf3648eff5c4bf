#include "server/replica/replication/seals/sealer.h"

#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replication/seals/salvage.h"

namespace starling::replica {

Sealer::Sealer(Group& group, const OwnStatus& own, LinkTable& links, PeerOutbox& outbox,
               const Members& members, const Membership& membership, const Connections& connections,
               SealPromises promises)
    : group_(group),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(members),
      membership_(membership),
      connections_(connections),
      promises_(std::move(promises)) {}

// Seals the earlier origins of this node. The first ready node in the member list also seals all
// origins of members that have left. It does so even if no member has any entry of such a node,
// because the node may come back with entries.
// A refused node seals nothing, because its entries must remain for salvage.
void Sealer::seal_ended(Now now) {
  // After a start from a restored directory, this node may not know the members that have more
  // entries. They dial it within `redial_us`.
  const bool just_begun =
      own_.first_tick_us == UINT64_MAX || now.monotonic_us < own_.first_tick_us + redial_us;
  if (!own_.is_ready || own_.is_stopping || own_.is_full ||
      !connections_.refused_for_good().empty() || !group_.has_room(0) || just_begun) {
    return;
  }
  if (has_met_twin_ && !mutant("twin_seals")) {
    return;  // the other process may have more entries, and nobody asks it
  }
  if (const std::uint32_t epoch = ended_epoch(); epoch > 0) {
    seal(own_.node, epoch, now);
  }
  if (!membership_.is_first_ready_member()) {
    return;
  }
  for (const std::uint64_t node : unsealed_former_members()) {
    seal(node, all_epochs, now);
  }
  // An origin S ends when an operator accepts the loss of its voters (R10.8), or by a split.
  if (const strong::Settings* settings = group_.strong().settings()) {
    const std::uint32_t epoch = settings->instance.origin.epoch;
    if (epoch > std::max(salvaged_epoch, group_.applied().sealed_epoch(strong_node)) + 1) {
      seal(strong_node, epoch - 1, now);
    }
  }
}

void Sealer::on_closed(Link& link, const wire::Closed& message, Now now) {
  const bool alive = message.node == own_.node && message.epoch >= group_.self().epoch;
  if (!group_.has_room(0) || alive) {
    return;  // a promise needs room on the disk
  }
  // A promise cannot be taken back. If the sender has promised, this node must promise, too.
  if (message.promised) {
    VersionVector told;
    for (const wire::StreamHash& end : message.ends) {
      told.advance({end.origin, end.n});
    }
    make_promise(message.node, message.epoch, told);
  } else if (message.asks && may_be_alive(link, message, now)) {
    return;
  }
  if (message.asks) {
    outbox_.send(link.connection, report_on(message.node, message.epoch, false));
  } else if (const auto asked = link.seal_reports.find(message.node);
             asked != link.seal_reports.end()) {
    asked->second.heard_us = now.monotonic_us;
    asked->second.report = message;
  }
  outbox_.want_tick();
}

// The last op that this node has of each of these origins, and whether it has promised.
wire::Closed Sealer::report_on(std::uint64_t node, std::uint32_t epoch, bool asks) const {
  const auto* promise = promises_.find(node);
  const bool promised = promise != nullptr && promise->epoch >= epoch;
  wire::Closed closed{node, epoch, {}, true, promised, asks};
  for (const auto& c : group_.applied().components()) {
    if (c.origin.node == node && c.origin.epoch <= epoch) {
      closed.ends.push_back({c.origin, c.n, group_.streams().at(c.origin).hash});
      closed.durable = closed.durable && group_.durable().covers({c.origin, c.n});
    }
  }
  return closed;
}

void Sealer::request_report(Link& link, const wire::Closed& question, Now now) {
  std::uint64_t& asked_us = link.seal_reports[question.node].asked_us;
  if (asked_us == 0 || now.monotonic_us >= asked_us + second_us) {
    asked_us = now.monotonic_us;
    outbox_.send(link.connection, question);
  }
}

// The peer has more entries of an origin than our promise allows. If the peer has promised as well,
// its answer extends our promise by these entries.
void Sealer::ask_for_more(Link& link, const Origin& origin, Now now) {
  request_report(link, report_on(origin.node, promises_.find(origin.node)->epoch, true), now);
}

bool Sealer::has_ended(const Origin& origin) const {
  return promises_.closed(origin) || group_.applied().sealed(origin);
}

std::string Sealer::missing_seals() const {
  const strong::Settings* const strong = group_.strong().settings();
  const auto may_go_on = [&](const VersionVector::Component& writes) {
    const Origin& origin = writes.origin;
    if (is_strong(origin) && strong != nullptr) {
      return origin.epoch == strong->instance.origin.epoch &&
             (group_.shard().plan() != nullptr || !group_.has_lost_voters());
    }
    const Link* const link = links_.to(origin.node);
    return origin == group_.self() || (link != nullptr && link->origin == origin) ||
           is_salvaged_name(origin);
  };
  return unsealed_former_members().empty() &&
                 std::ranges::all_of(group_.applied().components(), may_go_on)
             ? ""
             : "the members are agreeing on the last writes of a process that has ended or left, "
               "which takes about 15 seconds";
}

bool Sealer::take_promises_changed() { return std::exchange(promises_changed_, false); }

// The latest epoch of an earlier process of this node that has entries and is not sealed yet. 0 if
// there is none.
std::uint32_t Sealer::ended_epoch() const {
  constexpr std::size_t max_at_once = 1000;  // so that they fit into one message
  std::uint32_t epoch = 0;
  std::size_t ended = 0;
  for (const auto& c : group_.applied().components()) {  // by epoch
    if (c.origin.node == own_.node && c.origin.epoch < group_.self().epoch && ended < max_at_once) {
      epoch = c.origin.epoch;
      ++ended;
    }
  }
  return epoch;
}

NodeIds Sealer::unsealed_former_members() const {
  NodeIds nodes;
  const auto add = [&](std::uint64_t node) {
    if (group_.applied().sealed_epoch(node) < all_epochs && std::ranges::count(nodes, node) == 0) {
      nodes.push_back(node);
    }
  };
  for (const wire::Member& member : members_.all()) {
    if (member.state == wire::MemberState::left) {
      add(member.node);
    }
  }
  std::ranges::for_each(group_.shard().departed(), add);
  return nodes;
}

// First, all members report their entries of these origins, and confirm that none of the processes
// is alive as far as they know. Then all members promise. Then this node writes the seal.
void Sealer::seal(std::uint64_t node, std::uint32_t epoch, Now now) {
  // A member that has not parted would pass its promise on to the other half of a split.
  if (mutant("seal_before_all_parted") ? !membership_.all_members_are_linked()
                                       : !membership_.all_members_have_parted()) {
    return;
  }
  constexpr std::uint64_t soon_us = 3 * second_us;  // how long a report without a promise counts
  const wire::Closed ours = report_on(node, epoch, true);
  bool agreed = ours.durable;
  for (auto& [connection, link] : links_) {
    const auto& [asked_us, heard_us, report] = link.seal_reports[node];
    const bool holds = report.promised || (!ours.promised && now.monotonic_us < heard_us + soon_us);
    // The peer does not report entries that are sealed already. This node may lack them (seed 87).
    const bool has_more = link.applied.sealed_epoch(node) > group_.applied().sealed_epoch(node);
    if (link.greeted && (has_more || !(holds && report.epoch == epoch && report.durable &&
                                       report.ends == ours.ends))) {
      agreed = false;
      request_report(link, ours, now);
    }
  }
  if (agreed && !ours.promised) {
    make_promise(node, epoch, {});
    for (auto& [connection, link] : links_) {
      link.seal_reports.erase(node);
    }
    outbox_.want_tick();
  } else if (agreed || mutant("seal_without_close")) {
    Seal seal{node, epoch, {}};
    for (const wire::StreamHash& end : ours.ends) {
      seal.ends.push_back({end.origin, end.n, end.hash});
    }
    group_.seal(std::move(seal), group_.stamp_ms(now));
  }
}

void Sealer::make_promise(std::uint64_t node, std::uint32_t epoch, const VersionVector& told) {
  if (const auto* promise = promises_.find(node); promise == nullptr || promise->epoch < epoch) {
    group_.admission().drop_held(node, epoch);
    promises_.drop_sealed(node, group_.durable());
  }
  VersionVector all = group_.applied();
  all.join(told);
  promises_changed_ = promises_.close(node, epoch, all) || promises_changed_;
}

// The asker claims that processes of a node have ended. Returns true, which delays the
// confirmation, if the asker connected less than `redial_us` ago, or if another process with that
// node id is still connected (on a copy of the data directory).
bool Sealer::may_be_alive(const Link& asker, const wire::Closed& question, Now now) const {
  if (has_met_twin_ && !mutant("twin_seals")) {
    return true;  // the asker would take the answer for that of both processes
  }
  if (question.epoch == all_epochs && !members_.has_left(question.node) &&
      !group_.shard().has_departed(question.node) &&
      !connections_.exceeds_away_limit(question.node, now)) {
    return true;  // a member is forgotten only if all others miss it
  }
  return now.monotonic_us < asker.timing.opened_us + redial_us ||
         std::ranges::any_of(
             links_,
             [&](const auto& one) {
               const Link& link = one.second;
               return link.greeted && link.node == question.node && link.origin != asker.origin;
             });
}

}  // namespace starling::replica
