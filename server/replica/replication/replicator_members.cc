// The member list, the ops that each member has, and the ops that all members have.
#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replication/replicator.h"

namespace starling::replica {

void Replicator::on(Link& link, const wire::MemberFacts& message, Now now) {
  if ((has_our_members(link) || mutant("other_half_forgotten")) &&
      !refuses_as_restored(link, link.name, message, now)) {
    learn(message.members);
    add_predecessors(message.predecessors);
  }
}

void Replicator::learn(const std::vector<wire::Member>& facts) {
  for (const wire::Member& member : facts) {
    if (member.node == node_ && member.state == wire::MemberState::left) {
      continue;  // this node was forgotten: a Goodbye will tell it
    }
    if (group_.shard().has_departed(member.node)) {
      continue;
    }
    if (member.node != node_) {
      tell_if_full(member);
      members_changed_ = members_.merge(member) || members_changed_;
      continue;
    }
    // The peer has other facts about this node, with the same or a higher revision. Only a node
    // itself knows its current facts, so raise their revision to make them win.
    const wire::Member* own = members_.find(node_);
    if (own != nullptr && member.revision >= own->revision && !(member == *own)) {
      wire::Member corrected = *own;
      corrected.revision = member.revision + 1;
      members_changed_ = members_.merge(corrected) || members_changed_;
    }
  }
  wants_tick_ = wants_tick_ || members_changed_;
}

// Reports this only once, because peers repeat their member lists every second.
void Replicator::tell_if_full(const wire::Member& member) {
  if (!members_.has_room_for(member.node) && !std::exchange(told_full_, true)) {
    event(Severity::error, "the cluster has " + std::to_string(members_.size()) +
                               " members and no room for " + member.name +
                               " and others: nodes that are not members are not dialled and not "
                               "waited for; nodes that are gone for good still count");
  }
}

// Remembers the level of members only, for the reason at note_vectors.
void Replicator::note_features(Link& link, std::uint32_t level) {
  link.feature_level = level;
  features_are_new_ = true;
  if (members_.find(link.node) == nullptr) {
    return;
  }
  if (const auto known = features_.find(link.node);
      known == features_.end() || known->second != level) {
    features_[link.node] = level;
    features_changed_ = true;
  }
}

bool Replicator::features_changed() { return std::exchange(features_changed_, false); }

void Replicator::note_key_rows(Link& link, wire::KeyRows theirs) {
  features_are_new_ = std::exchange(link.key_rows, theirs) != theirs || features_are_new_;
  group_.disk_format().note_peer(theirs);
}

// A member that has not announced this feature level.
std::optional<wire::Member> Replicator::member_below(std::uint32_t level) const {
  for (const wire::Member& member : members_.all()) {
    const auto known = features_.find(member.node);
    if (member.node != node_ && member.state == wire::MemberState::active &&
        (known == features_.end() || known->second < level)) {
      return member;
    }
  }
  return std::nullopt;
}

std::string Replicator::format_4_problem() const {
  const auto member = member_below(wire::key_row_feature);
  if (!member || group_.disk_format().key_rows() == wire::KeyRows::required) {
    return {};
  }
  return "every member must know disk format 4, and " + member->name +
         (features_.contains(member->node) ? " has not said so: upgrade it"
                                           : " has not met this node: start it") +
         ", or run `kvctl forget " + member->name + "`";
}

// Data of format 4 would upgrade a member that can still roll back.
bool Replicator::allows_format_4() const {
  using enum wire::KeyRows;
  const wire::KeyRows own = group_.disk_format().key_rows();
  return own == required ||
         (own == on && !member_below(wire::key_row_feature) &&
          std::ranges::none_of(links(), [](const Link* link) { return link->key_rows == off; }));
}

std::string Replicator::must_know(std::string_view features, const wire::Member& member) const {
  return std::string(features) + " work once every member knows them, and " + member.name +
         (features_.contains(member.node)
              ? " has not said so: upgrade it"
              : " has not met this node: start it, or write at a node that has met it") +
         "; see `kvctl status`";
}

// The first object of these types makes format 4 required. From then on the programs of older
// formats are refused, so a member that this node has not met is no reason to wait.
std::string Replicator::level_6_problem() const {
  const bool refuses_older = group_.disk_format().key_rows() == wire::KeyRows::required;
  for (const wire::Member& member : members_.all()) {
    const auto known = features_.find(member.node);
    const std::uint32_t level = known == features_.end() ? 0 : known->second;
    if (member.node != node_ && member.state == wire::MemberState::active &&
        level < wire::json_feature && (level >= wire::key_row_feature || !refuses_older)) {
      return must_know("JSON documents, remove-wins sets and disable-wins flags", member);
    }
  }
  return {};
}

// An older node would refuse an entry of format 2, and all later ones of its writer (R6.2).
std::optional<FeatureRules> Replicator::new_feature_rules() {
  const wire::KeyRows key_rows = group_.disk_format().key_rows();
  if (!features_are_new_ && members_with_rules_ == members_.hash() &&
      key_rows_with_rules_ == key_rows) {
    return std::nullopt;
  }
  features_are_new_ = false;
  members_with_rules_ = members_.hash();
  key_rows_with_rules_ = key_rows;
  FeatureRules rules{members_.stream_tag(node_), {}, allows_format_4(), level_6_problem()};
  if (const auto member = member_below(wire::format_2_feature)) {
    rules.problem = must_know("streams, users, functions and TTLs of hash fields", *member);
  }
  if (const auto member = member_below(wire::call_options_feature)) {
    rules.level_7_problem = must_know("copies of registers with several values", *member);
  }
  return rules;
}

bool Replicator::fence_changed() { return std::exchange(fence_changed_, false); }

bool Replicator::members_changed() { return std::exchange(members_changed_, false); }

// Returns a problem if this node does not see most members.
// A node that is cut off would decide alone where the origins of the forgotten member end. The
// other members may decide otherwise, and then the two sides refuse each other's entries for good
// (R8.1).
// A missing member does not count if a connected member has its name: it came back with an empty
// disk.
std::string Replicator::misses_most() const {
  std::set<std::string_view> seen;
  std::vector<std::string_view> missed;
  for (const wire::Member& member : members_.all()) {
    if (member.state == wire::MemberState::active) {
      const bool up = member.node == node_ || is_linked(member.node);
      up ? (void)seen.insert(member.name) : missed.push_back(member.name);
    }
  }
  std::erase_if(missed, [&](std::string_view name) { return seen.contains(name); });
  if (missed.size() < seen.size()) {
    return {};
  }
  return "this node sees only " + std::to_string(seen.size()) + " of " +
         std::to_string(seen.size() + missed.size()) +
         " members: if it is partitioned, it would forget what others still have; run it on a node "
         "that sees more of them, or with --force if they are gone for good";
}

std::expected<std::vector<wire::Member>, std::string> Replicator::away_with_name(
    std::string_view name) const {
  std::vector<wire::Member> away;
  bool replaced = false;  // by a connected member with the same name
  for (const wire::Member& member : members_.all()) {
    const bool meant = member.name == name || std::to_string(member.node) == name;
    if (!meant || member.state != wire::MemberState::active) {
      continue;
    }
    const bool up = member.node == node_ || is_linked(member.node);
    replaced = replaced || up;
    if (!up) {
      away.push_back(member);
    }
  }
  if (away.empty()) {
    return std::unexpected(
        "no member called \"" + std::string(name) +
        "\" is unreachable; `kvctl status` lists them, and a connected member cannot be forgotten");
  }
  if (away.size() > 1 && !replaced) {
    return std::unexpected("several members called \"" + std::string(name) +
                           "\" are unreachable; one may have taken the place of another: give its "
                           "node id, as in `kvctl status -o json`");
  }
  return away;
}

std::expected<std::uint64_t, std::string> Replicator::ready_member_named(
    const std::string& name) const {
  NodeIds found;
  for (const wire::Member& member : members_.all()) {
    const Link* const link = link_to(member.node);
    if (member.name == name && (member.node == node_ || (link != nullptr && link->ready))) {
      found.push_back(member.node);
    }
  }
  if (found.size() != 1) {
    return std::unexpected((found.empty() ? "no connected and ready member is called \""
                                          : "several members are called \"") +
                           name + "\"; `kvctl status` lists them");
  }
  return found.front();
}

// Only ready members count, because a new member may wait for that very work (seed 636).
bool Replicator::is_first_ready_member() const {
  return ready_ && std::ranges::none_of(links_, [&](const auto& one) {
           const Link& link = one.second;
           return link.ready && link.node < node_ && members_.find(link.node) != nullptr &&
                  !members_.has_left(link.node);
         });
}

const Link* Replicator::link_that_hears(std::uint64_t node) const {
  for (const auto& [connection, link] : links_) {
    if (std::ranges::find(link.linked, node) != link.linked.end() &&
        !mutant("forgets_heard_member")) {
      return &link;
    }
  }
  return nullptr;
}

std::string Replicator::sign_of_life(std::uint64_t node) const {
  if (const Link* const link = link_that_hears(node)) {
    return link->name + " is connected to it";
  }
  for (const wire::Member& member : members_.all()) {
    if (member.state == wire::MemberState::active && member.node != node_ &&
        !is_linked(member.node) && link_that_hears(member.node) != nullptr) {
      return member.name + " runs but is unreachable from this node, and may be connected to it";
    }
  }
  return {};
}

// Two unreachable voters of three may go on committing, whatever most members think (R10.8).
bool Replicator::is_voter(std::uint64_t node) const {
  return group_.strong().is_voter(node) && !mutant("voter_forgotten");
}

std::string Replicator::forget(const std::vector<std::string>& names, bool force) {
  std::vector<wire::Member> away;
  for (const std::string& name : names) {
    const auto meant = away_with_name(name);
    if (!meant) {
      return meant.error();
    }
    away.insert(away.end(), meant->begin(), meant->end());
  }
  for (const wire::Member& member : away) {
    if (is_voter(member.node)) {
      return member.name +
             " is a voter of strong keys; name other voters first with `kvctl strong voters`";
    }
  }
  if (std::string problem = would_empty_half(away); !problem.empty()) {
    return problem;
  }
  if (std::string problem = misses_most(); !problem.empty() && !force) {
    return problem;
  }
  for (const wire::Member& member : away) {
    if (const std::string sign = sign_of_life(member.node); !sign.empty() && !force) {
      return member.name + " may still serve clients: " + sign +
             "; repair the network or stop that node first, or expel it for good with --force";
    }
  }
  for (const wire::Member& member : away) {
    forget(member, "forgotten");
  }
  look_around_us_ = 0;
  return {};
}

void Replicator::forget(wire::Member member, const std::string& why) {
  member.state = wire::MemberState::left;
  member.revision = std::max(member.revision + 1, group_.clock().last());
  members_changed_ = members_.merge(member) || members_changed_;
  event(Severity::warning, "member " + member.name + " (node " + std::to_string(member.node) +
                               ") is " + why +
                               ": it is removed permanently, and its further writes are refused");
}

bool Replicator::is_long_away(std::uint64_t node, Now now) const {
  if (config_.away_limit.count() == 0 || is_linked(node)) {
    return false;
  }
  const auto past = past_links_.find(node);
  const std::uint64_t heard_us =
      std::max(begun_us_, past == past_links_.end() ? 0 : past->second.last_heard_us);
  return now.monotonic_us >=
         heard_us + static_cast<std::uint64_t>(config_.away_limit.count()) * second_us;
}

// True if all connected members miss the node, too. A broken link alone does not show that the node
// is down. A member confirms that the node has ended only if it has not heard the node for
// --away-limit (see may_live).
bool Replicator::others_miss(std::uint64_t node, Now now) {
  constexpr std::uint64_t soon_us = 3 * second_us;
  bool all = true;
  for (auto& [connection, link] : links_) {
    const auto& [asked_us, heard_us, said] = link.asked_to_close[node];
    if (link.greeted && (said.epoch != all_epochs || now.monotonic_us >= heard_us + soon_us)) {
      all = false;
      ask_to_close(link, closed(node, all_epochs, true), now);
    }
  }
  return all;
}

// Only a node that sees most members may forget one. Otherwise two halves of a cluster would forget
// each other.
void Replicator::forget_long_away(Now now) {
  std::size_t active = 0;
  std::vector<std::uint64_t> away;
  for (const wire::Member& member : members_.all()) {
    if (member.state == wire::MemberState::active) {
      ++active;
      if (member.node != node_ && !is_linked(member.node)) {
        away.push_back(member.node);
      }
    }
  }
  // An absent half of a split may be the only one that takes the writes of its slots (R11.5).
  if (away.size() * 2 >= active ||
      (group_.shard().plan() != nullptr && !mutant("split_forgets_members"))) {
    return;
  }
  for (const std::uint64_t node : away) {
    if (!is_voter(node) && is_long_away(node, now) && others_miss(node, now)) {
      forget(*members_.find(node), "unreachable for longer than --away-limit, and forgotten");
    }
  }
}

std::vector<PeerView> Replicator::views(Now now) const {
  std::vector<PeerView> views;
  for (const wire::Member& member : members_.all()) {
    if (member.node == node_ || member.state != wire::MemberState::active) {
      continue;
    }
    PeerView view;
    view.node = member.node;
    view.name = member.name;
    view.address = member.peer_address;
    view.cut = is_cut(member.node);
    view.is_voter = is_voter(member.node);
    if (const auto past = past_links_.find(member.node); past != past_links_.end()) {
      view.heard = {(now.monotonic_us - past->second.last_heard_us) / 1000,
                    past->second.clock_skew_ms};
      view.bytes_sent = past->second.sent_bytes;
      view.bytes_received = past->second.received_bytes;
    }
    for (const auto& [connection, link] : links_) {
      if (link.greeted && link.node == member.node) {
        view.connected = true;
        view.resp_address = link.resp_address;
        view.ready = link.ready;
        view.breaker = link.breaker.state(now.monotonic_us);
        view.behind_ops = missing_ops(group_.applied(), link.applied);
        view.ahead_ops = missing_ops(link.applied, group_.applied());
        view.applied = link.applied;
        view.linked = link.linked;
        view.stall = {link.inbound_stall.stalled_ms(), link.outbound_stall.stalled_ms()};
        view.heard = {(now.monotonic_us - link.last_heard_us) / 1000, link.clock_skew_ms};
        view.bytes_sent += link.sent_bytes;
        view.bytes_received += link.received_bytes;
        view.bytes_under_way = link.under_way();
        view.round_trip_us = link.round_trip.least_us();
      }
    }
    if (!view.connected) {
      view.behind_ops = missing_ops(group_.applied(), durable_at(member.node));
      view.sign_of_life = sign_of_life(member.node);
      const auto dial = dials_.find(member.peer_address);
      view.dial_problem = dial == dials_.end() ? "" : dial->second.why;
    }
    views.push_back(std::move(view));
  }
  return views;
}

const VersionVector& Replicator::durable_at(std::uint64_t node) const {
  static const VersionVector nothing;
  const auto known = last_durable_.find(node);
  return known == last_durable_.end() ? nothing : known->second;
}

// Nothing is stable while an ended origin is not sealed. Its process may have sent entries that its
// own disk lost in a power cut, so that only another member has them. This holds even if the new
// process of that node has written nothing yet (R9.2).
VersionVector Replicator::stable() const {
  if (mutant("gc_eager")) {
    return group_.applied();
  }
  std::map<std::uint64_t, Origin> living{{node_, group_.self()}};
  VersionVector least = group_.durable();
  for (const wire::Member& member : members_.all()) {
    if (member.node == node_ || member.state != wire::MemberState::active) {
      continue;
    }
    const Link* link = link_to(member.node);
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
    least.meet(there);
  }
  VersionVector stable;
  for (const auto& seal : least.seals()) {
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
    if (const std::uint64_t n = least.at(c.origin); n > 0) {
      stable.advance({c.origin, n});
    }
  }
  return stable;
}

// Empty while a member has applied a seal that this node lacks. This node may have more entries of
// the sealed origin than the members have agreed on. Then the members refuse it, and its log must
// remain for salvage (R8.2).
VersionVector Replicator::durable_everywhere() const {
  VersionVector least = group_.durable();
  for (const wire::Member& member : members_.all()) {
    if (member.node == node_ || member.state != wire::MemberState::active ||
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
    least.meet(there);
  }
  return least;
}

}  // namespace starling::replica
