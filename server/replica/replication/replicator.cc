#include "server/replica/replication/replicator.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/splitmix.h"

namespace starling::replica {

Replicator::Replicator(Group& group, const Config& config, std::uint64_t node, Known known)
    : group_(group),
      config_(config),
      node_(node),
      previous_(known.previous),
      window_(config.window()),
      members_(std::move(known.members)),
      features_(std::move(known.features)),
      promises_(std::move(known.promises)),
      catch_up_(node, group.applied(), config),
      fence_(std::move(known.fence)),
      predecessors_(std::move(known.predecessors)),
      joined_(known.joined),
      join_is_used_(known.join_is_used),
      random_state_(splitmix64(config.random_seed ^ node)) {
  if (!fence_.empty()) {
    event(Severity::error, fence_);
  }
  wire::Member facts = self_facts();
  if (const wire::Member* known = members_.find(node_)) {
    facts.revision = known->revision;
    if (!(facts == *known)) {
      facts.revision = std::max(known->revision + 1, group_.clock().last());
    }
  } else {
    facts.revision = std::max<std::uint64_t>(1, group_.clock().last());
  }
  members_.merge(facts);
}

std::uint64_t Replicator::missing_ops(const VersionVector& from, const VersionVector& in) {
  std::uint64_t missing = 0;
  auto known = in.components().begin();
  for (const auto& c : from.components()) {
    while (known != in.components().end() && known->origin < c.origin) {
      ++known;
    }
    const bool both = known != in.components().end() && known->origin == c.origin;
    const std::uint64_t n = both ? known->n : 0;
    if (n < c.n && !in.sealed(c.origin)) {
      missing += c.n - n;
    }
  }
  return missing;
}

wire::Member Replicator::self_facts() const {
  return {
      node_, config_.name, config_.peer_address, config_.client_address, wire::MemberState::active,
      0};
}

std::uint64_t Replicator::random() { return random_state_ = splitmix64(random_state_); }

void Replicator::say(ConnectionId connection, wire::PeerMessage message) {
  sends_.push_back({connection, std::move(message)});
  wants_tick_ = true;
}

void Replicator::event(Severity severity, std::string text) {
  events_.push_back({severity, std::move(text)});
  wants_tick_ = true;
}

void Replicator::received(PeerReceived&& input, Now now) {
  follow_shard(now);
  const auto it = links_.find(input.connection);
  if (it == links_.end()) {
    return;
  }
  Link& link = it->second;
  link.last_heard_us = now.monotonic_us;
  const bool flows = std::holds_alternative<wire::Push>(input.message) ||
                     std::holds_alternative<wire::Ack>(input.message) ||
                     std::holds_alternative<wire::Heartbeat>(input.message) ||
                     std::holds_alternative<wire::Strong>(input.message) ||
                     std::holds_alternative<wire::Usage>(input.message);
  look_around_us_ = flows ? look_around_us_ : 0;
  if (const auto* hello = std::get_if<wire::Hello>(&input.message)) {
    if (!link.offer) {
      on(link, *hello, now);
    }
    return;
  }
  if (const auto* goodbye = std::get_if<wire::Goodbye>(&input.message)) {
    on(link, *goodbye, now);
    return;
  }
  if (link.offer) {
    on(link, wire::Hello(*link.offer), now);
    look_around_us_ = 0;
    if (!links_.contains(input.connection)) {
      return;
    }
  }
  if (!link.greeted ||
      refuses_as_outdated(link, link.name, link.feature_level, link.has_strong_keys, now)) {
    return;
  }
  if (auto* push = std::get_if<wire::Push>(&input.message)) {
    on(link, *push, now);
  } else if (const auto* pull = std::get_if<wire::Pull>(&input.message)) {
    on(link, *pull, now);
  } else if (const auto* nack = std::get_if<wire::PullNack>(&input.message)) {
    on(link, *nack, now);
  } else if (const auto* ack = std::get_if<wire::Ack>(&input.message)) {
    on(link, *ack);
  } else if (const auto* heartbeat = std::get_if<wire::Heartbeat>(&input.message)) {
    on(link, *heartbeat, now);
  } else if (const auto* facts = std::get_if<wire::MemberFacts>(&input.message)) {
    on(link, *facts, now);
  } else if (const auto* closed = std::get_if<wire::Closed>(&input.message)) {
    on(link, *closed, now);
  } else if (const auto* usage = std::get_if<wire::Usage>(&input.message)) {
    on(link, *usage);
  } else if (const auto* question = std::get_if<wire::DigestRequest>(&input.message)) {
    constexpr std::size_t max_questions = 1024;
    if (digest_questions_.size() < max_questions) {
      digest_questions_.push_back({link.connection, question->id, question->wait_ms});
      wants_tick_ = true;
    }
  } else if (auto* answer = std::get_if<wire::DigestReply>(&input.message)) {
    link.applied.join(answer->applied);  // newer than the last Ack
    link.may_offer = true;
    digest_answers_.push_back({link.node, std::move(*answer)});
    wants_tick_ = true;
  } else if (auto* pull = std::get_if<wire::StatePull>(&input.message)) {
    std::erase_if(state_questions_, [&](const auto& one) { return one.from == link.connection; });
    state_questions_.push_back({link.connection, link.node, std::move(*pull)});
    wants_tick_ = true;
  } else if (auto* slice = std::get_if<wire::StateRows>(&input.message)) {
    state_rows_ = {link.node, std::move(*slice)};
    wants_tick_ = true;
  } else if (const auto* interest = std::get_if<wire::Interest>(&input.message)) {
    channels_.interest(link.connection, *interest);
    wants_tick_ = wants_tick_ || channels_.any_waits();
  } else if (auto* messages = std::get_if<wire::Messages>(&input.message)) {
    channels_.heard(link.messages.receive(std::move(*messages)));
    link.ack_due = link.ack_due || link.messages.is_ack_due();
    wants_tick_ = true;  // the next tick passes them to the listener
  } else if (auto* strong = std::get_if<wire::Strong>(&input.message)) {
    strong_.push_back({link.connection, link.origin, std::move(strong->bytes)});
    wants_tick_ = true;
  }
}

void Replicator::on(Link& link, const wire::Ack& message) {
  note_vectors(link, message.applied, message.durable);
  if (message.received_bytes > link.acknowledged_bytes) {
    link.acknowledged_bytes = message.received_bytes;
    link.blocked_since_us = 0;
  }
  link.credit = message.credit_bytes;
  channels_.acknowledged(link.connection, message.message_bytes);
  wants_tick_ = true;
}

// D is remembered for members only. Their number is limited, but any number of other nodes may
// connect.
void Replicator::note_vectors(Link& link, const VersionVector& applied,
                              const VersionVector& durable) {
  link.applied = applied;
  link.may_offer = true;
  link.durable = durable;
  if (members_.find(link.node) != nullptr) {
    last_durable_[link.node] = durable;
  }
}

std::size_t Replicator::members_with(const VersionVector& upto) const {
  std::size_t members = 0;
  for (const auto& [id, link] : links_) {
    members += link.greeted && is_in_our_half(link) && upto.leq(link.applied) ? 1 : 0;
  }
  return members;
}

std::size_t Replicator::members_synced(const VersionVector& upto) const {
  return static_cast<std::size_t>(std::ranges::count_if(links_, [&](const auto& one) {
    return one.second.greeted && is_in_our_half(one.second) && upto.leq(one.second.durable);
  }));
}

std::uint64_t Replicator::round_trip_us() const {
  std::uint64_t longest_us = 0;
  for (const auto& [connection, link] : links_) {
    longest_us = std::max(longest_us, link.round_trip.least_us().value_or(0));
  }
  return longest_us;
}

void Replicator::note_clocks(Link& link, Clocks heard, Now now) {
  DeadlineClocks& clocks = group_.deadline_clocks();
  const auto note = [&](PeerClock& clock, std::uint64_t clock_ms) {
    clock.heard(clocks.ahead_ms(std::min(clock_ms, DeadlineClocks::latest_ms), now),
                mutant("late_heartbeat_sets_clock") ? 0 : heard.delay_us, now.monotonic_us);
    return clock.ahead_ms();
  };
  link.clock_skew_ms = note(link.wall_clock, heard.wall_ms) - clocks.ahead_ms(now.unix_ms, now);
  agree_on_time(now);
  const auto deadline_ms =
      static_cast<std::uint64_t>(clocks.now_ms(now) + note(link.deadline_clock, heard.deadline_ms));
  clocks.heard(link.origin, deadline_ms, now);
  // The other clocks have run on while the message was late.
  for (wire::ProcessClock& other : heard.others) {
    other.clock_ms += deadline_ms - std::min(heard.deadline_ms, deadline_ms);
  }
  clocks.told(heard.others, now);
  heard_clocks_.insert(link.node);
}

// The wall clock of the cluster is the lower median of all wall clocks that this node can see, its
// own included. So one wrong clock does not change it. Of two clocks that differ, the earlier one
// counts, because writes with a clock that is ahead win conflicts.
// Example: the clocks of a, b and c show 12:00, 11:59 and 12:00. All three nodes stamp with 12:00.
void Replicator::agree_on_time(Now now) {
  DeadlineClocks& clocks = group_.deadline_clocks();
  const std::int64_t own_ms = clocks.ahead_ms(now.unix_ms, now);
  SmallVector<std::int64_t, 8> ahead_ms;
  for (const auto& [connection, link] : links_) {
    if (link.greeted) {
      ahead_ms.push_back(link.wall_clock.ahead_ms());
    }
  }
  if (ahead_ms.empty()) {
    if (heard_clocks_.empty()) {  // otherwise the last agreed time continues
      clocks.agree(is_credible(own_ms, now) ? own_ms : 0);
    }
    return;
  }
  ahead_ms.push_back(own_ms);
  const auto middle = ahead_ms.begin() + (ahead_ms.size() - 1) / 2;
  std::nth_element(ahead_ms.begin(), middle, ahead_ms.end());
  const auto [least, greatest] = std::ranges::minmax(ahead_ms);
  clocks.agree(*middle, greatest - least);
}

// Without another member to compare with, a wall clock that jumps more than an hour ahead while
// this process runs is not believed. The exception is a clock that was not set before, and so
// showed a time before 2025.
bool Replicator::is_credible(std::int64_t ahead_ms, Now now) const {
  constexpr std::int64_t far_ms = 3'600'000;
  return ahead_ms < far_ms ||
         group_.deadline_clocks().now_ms(now) < static_cast<std::int64_t>(first_plausible_ms);
}

// True once every member was heard, because any of them may be the only one that knows a clock.
// After ten seconds the node stops waiting for them.
bool Replicator::knows_clocks(Now now) const {
  constexpr std::uint64_t startup_timeout_us = 10 * second_us;
  const bool just_begun =
      begun_us_ == UINT64_MAX || now.monotonic_us < begun_us_ + startup_timeout_us;
  const auto is_heard = [&](const wire::Member& member) {
    return member.node == node_ || member.state == wire::MemberState::left ||
           heard_clocks_.contains(member.node);
  };
  return !just_begun || std::ranges::all_of(members_.all(), is_heard);
}

void Replicator::follow_members(bool copies_state, Now now) {
  for (const std::uint64_t node : catch_up_.update(members_, copies_state, now.monotonic_us)) {
    event(Severity::info,
          "expired keys are not deleted until the writes of " + members_.find(node)->name +
              " arrive, or it has been unreachable for " +
              std::to_string(config_.expiry_wait.count()) + " s (--expiry-wait); reads hide them");
  }
}

void Replicator::on(Link& link, const wire::Heartbeat& message, Now now) {
  const std::uint64_t sent_us =
      link.send_times.of(steady_clock_ms(message), link.opened_us, now.monotonic_us);
  const std::uint64_t delay_us =
      link.round_trip.heard(message.echo, now.monotonic_us).value_or(now.monotonic_us - sent_us);
  const bool takes_writes =
      message.ready && (!message.standing || message.standing->fitness <= Fitness::behind);
  catch_up_.heard(link.node, message.applied, {sent_us, message.open_write_us}, takes_writes);
  link.inbound_stall.update(message.applied, group_.applied(), sent_us);
  link.outbound_stall.update(group_.applied(), message.applied, sent_us);
  note_vectors(link, message.applied, message.durable);
  link.ready = message.ready;
  link.has_heartbeat = true;
  link.standing = message.standing;
  link.shard = message.shard;
  note_key_rows(link, message.key_rows);
  consider_join_goal(link);
  note_clocks(link, {message.clock_ms, steady_clock_ms(message), message.clocks, delay_us}, now);
  link.members_hash = message.members_hash;
  link.linked = message.linked;
  note_horizon(link, message.hlc);
  group_.clock().observe(message.hlc, group_.stamp_ms(now));
  wants_tick_ = true;
}

// The member stamps whatever it writes after this heartbeat with a later time.
void Replicator::note_horizon(const Link& link, Hlc hlc) {
  if (members_.find(link.node) == nullptr) {
    return;
  }
  Horizon& horizon = horizons_[link.node];
  if (!horizon.needs.leq(group_.applied())) {
    return;
  }
  horizon.reached = std::max(horizon.reached, horizon.next);
  horizon.next = hlc;
  horizon.needs = {};
  for (const auto& c : link.applied.components()) {
    if (c.origin.node == link.node) {
      horizon.needs.advance({c.origin, c.n});
    }
  }
}

// All later entries of this node have a greater timestamp. Before the node has heard the clocks of
// others, its own clock may be wrong, and the promise would keep it so.
Hlc Replicator::promised_time(Now now) {
  if (const auto* open = group_.open_writes().oldest();
      open != nullptr && !mutant("horizon_passes_script")) {
    return open->promised;
  }
  const bool is_alone = members_.size() == 1 && links_.empty();
  return is_alone || (!heard_clocks_.empty() && knows_clocks(now))
             ? group_.clock().tick(group_.stamp_ms(now))
             : group_.clock().last();
}

Hlc Replicator::horizon(Now now) {
  Hlc least = promised_time(now);
  for (const wire::Member& member : members_.all()) {
    if (member.node == node_ || member.state != wire::MemberState::active) {
      continue;
    }
    const auto known = horizons_.find(member.node);
    if (known == horizons_.end()) {
      return 0;
    }
    const Horizon& horizon = known->second;
    least = std::min(least, horizon.needs.leq(group_.applied()) ? horizon.next : horizon.reached);
  }
  return least;
}

void Replicator::tell_new_clocks(ConnectionId to, Now now) {
  if (const auto link = links_.find(to);
      link != links_.end() && link->second.told_clocks != group_.deadline_clocks().revision()) {
    say_heartbeat(link->second, ready_, now);
  }
}

void Replicator::say_heartbeat(Link& link, bool ready, Now now) {
  link.last_heartbeat_us = now.monotonic_us;
  link.told_clocks = group_.deadline_clocks().revision();
  wire::Heartbeat heartbeat;
  heartbeat.applied = group_.applied();
  heartbeat.durable = group_.durable();
  heartbeat.hlc = promised_time(now);
  heartbeat.clock_ms = now.unix_ms;
  heartbeat.members_hash = members_.hash();
  heartbeat.ready = ready;
  heartbeat.standing = link.told_standing = standing_;
  heartbeat.shard = link.told_shard = group_.shard_tag();
  heartbeat.key_rows = link.told_key_rows = group_.disk_format().key_rows();
  heartbeat.deadline_clock_ms = static_cast<std::uint64_t>(group_.deadline_clocks().now_ms(now));
  heartbeat.clocks = group_.deadline_clocks().to_tell(now);
  heartbeat.echo = link.round_trip.echo(now.monotonic_us);
  for (const auto& [connection, other] : links_) {
    if (other.greeted && heartbeat.linked.size() < wire::max_members) {
      heartbeat.linked.push_back(other.node);
    }
  }
  link.told_linked = heartbeat.linked.size();
  if (const auto* open = group_.open_writes().oldest();
      open != nullptr && !mutant("expiry_passes_script")) {
    heartbeat.open_write_us = now.monotonic_us - open->monotonic_us;
  }
  say(link.connection, std::move(heartbeat));
}

// A peer whose entries wait in the hold buffer may push only what fits there (R6.1).
std::uint64_t Replicator::credit_for(const Link& link) const {
  if (full_) {
    return 0;
  }
  const auto room = group_.held().room_for(link.origin, group_.applied().at(link.origin) + 1);
  return mutant("credit_beyond_room") ? window_ : std::min(window_, room.value_or(window_));
}

void Replicator::send_due(Now now, bool ready) {
  const std::uint64_t interval_us = heartbeat_us();
  const std::uint64_t members_hash = members_.hash();
  for (auto& [connection, link] : links_) {
    if (!link.greeted) {
      continue;
    }
    // The peer may wait for credit, and then sends nothing that would bring an Ack.
    const std::uint64_t credit = credit_for(link);
    link.ack_due = link.ack_due || (credit > 2 * link.granted && !mutant("credit_not_renewed"));
    if (link.ack_due || (link.late_ack_us && *link.late_ack_us <= now.monotonic_us)) {
      link.ack_due = false;
      link.late_ack_us.reset();
      wire::Ack ack;
      ack.applied = group_.applied();
      ack.durable = mutant("ack_volatile") ? group_.applied() : group_.durable();
      ack.received_bytes = link.received_bytes;
      ack.message_bytes = link.messages.acknowledge();
      ack.credit_bytes = link.granted = credit;
      say(connection, std::move(ack));
    } else if (link.late_ack_us) {
      due(*link.late_ack_us);
    }
    if (link.members_hash != 0 && link.members_hash != members_hash &&
        now.monotonic_us >= link.members_sent_us + second_us) {
      link.members_sent_us = now.monotonic_us;
      say(connection, wire::MemberFacts{members_.all(), predecessors_});
    }
    // All heartbeats are due at the same moments, so that one tick sends them. A lost link is
    // told at once, because `kvctl forget` may follow the stop of a node immediately. So is a
    // new format, because it decides whether this node gets files, and all that moves clients.
    const std::uint64_t period = now.monotonic_us / interval_us;
    if (period > link.last_heartbeat_us / interval_us || links_.size() < link.told_linked ||
        link.told_key_rows != group_.disk_format().key_rows() ||
        link.told_shard != group_.shard_tag() || link.told_standing != standing_) {
      say_heartbeat(link, ready, now);
    }
    due((period + 1) * interval_us);
  }
}

void Replicator::collect(PeerEffects& effects, bool ready, Now now) {
  ready_ = ready;
  follow_shard(now);
  begun_us_ = std::min(begun_us_, now.monotonic_us);
  next_due_us_ = now.monotonic_us + second_us;
  full_ = group_.full() || group_.peers_paused();
  if (!stopping_) {
    if (now.monotonic_us >= look_around_us_) {
      look_around(now);
    }
    due(look_around_us_);
    drop_predecessors(now);
    // A peer's client that reads a write and then publishes reaches a client that has subscribed
    // before that write. And a subscriber that is told of a write can nearly always read it.
    channels_.send_changes(sends_);
    push_all(now);
    channels_.send_messages(sends_, now.monotonic_us);
    channels_.forget_recent(now.monotonic_us);
    pull_missing(now);
    send_due(now, ready);
  }
  const auto move_into = [](auto& to, auto& from) {
    if (to.empty()) {
      to.swap(from);
      return;
    }
    to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
    from.clear();
  };
  move_into(effects.sends, sends_);
  move_into(effects.dials, new_dials_);
  move_into(effects.closes, closes_);
  move_into(effects.events, events_);
  wants_tick_ = std::exchange(has_more_to_push_, false);
}

// Checks links and members: closes silent links, forgets members that are away for too long, and
// dials members that are not connected. Entries, acknowledgements and heartbeats change none of
// this. So the checks run after every other input, once a second, and at the times that they ask
// for themselves (`look_again`).
void Replicator::look_around(Now now) {
  look_around_us_ = now.monotonic_us + second_us;
  agree_on_time(now);
  for (auto& [connection, link] : links_) {
    link.breaker.look(now.monotonic_us);
  }
  drop_silent(now);
  forget_long_away(now);
  drop_left(now);
  dial_missing(now);
}

const Link* Replicator::link_to(std::uint64_t node) const {
  const auto found = std::ranges::find_if(
      links_, [&](const auto& link) { return link.second.greeted && link.second.node == node; });
  return found == links_.end() ? nullptr : &found->second;
}

void Replicator::request_digest(ConnectionId to, wire::DigestRequest request) { say(to, request); }

std::vector<Replicator::DigestQuestion> Replicator::take_digest_questions() {
  return std::exchange(digest_questions_, {});
}

std::vector<Replicator::DigestAnswer> Replicator::take_digest_answers() {
  return std::exchange(digest_answers_, {});
}

void Replicator::answer_digest(ConnectionId to, wire::DigestReply reply) {
  if (links_.contains(to)) {
    say(to, std::move(reply));
  }
}

void Replicator::send_strong(ConnectionId to, std::string bytes) {
  if (links_.contains(to)) {
    say(to, wire::Strong{std::move(bytes)});
  }
}

std::vector<const Link*> Replicator::links() const {
  std::vector<const Link*> links;
  for (const auto& [connection, link] : links_) {
    if (link.greeted) {
      links.push_back(&link);
    }
  }
  return links;
}

std::string Replicator::name_of(ConnectionId connection) const {
  const auto link = links_.find(connection);
  return link == links_.end() ? std::string() : link->second.name;
}

}  // namespace starling::replica
