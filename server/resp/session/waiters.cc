#include "server/resp/session/waiters.h"

#include <algorithm>
#include <bit>
#include <iterator>

#include "crdt/mutants.h"
#include "server/replica/state_machine/observers/blocked_keys.h"
#include "server/replica/state_machine/strong_state.h"
#include "server/replica/strong/forwarder.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

constexpr std::size_t max_idle = 10'000;

}  // namespace

// ---------------------------------------------------------------- waiting clients

void Waiters::wait(Session& session, const std::vector<ObjectKey>& keys, ObjectType type,
                   std::optional<std::uint64_t> deadline_us, StreamWait streams) {
  const Ticket ticket = ++last_;
  tickets_[&session] = ticket;
  for (const ObjectKey& key : keys) {
    keys_[key].waiting[type].insert(ticket);
    backend_.replica().blocked_keys().await(key);
  }
  if (deadline_us) {
    deadlines_.emplace(*deadline_us, ticket);
    backend_.wake_by(*deadline_us);
  }
  waits_.emplace(ticket, Wait{&session, keys, type, deadline_us, std::move(streams),
                              backend_.now().monotonic_us});
  // XREAD has just read the local copy, and needs no try.
  if (session.forwarding().has_found_nothing() &&
      (type != ObjectType::stream || waits_.at(ticket).streams.group)) {
    wait_again(session);
  }
}

void Waiters::leave(const Session& session) {
  const auto held = tickets_.find(&session);
  if (held == tickets_.end()) {
    return;
  }
  const Ticket ticket = held->second;
  const Wait wait = std::move(waits_.at(ticket));
  waits_.erase(ticket);
  tickets_.erase(held);
  if (wait.deadline_us) {
    deadlines_.erase({*wait.deadline_us, ticket});
  }
  if (wait.deferral) {
    deferrals_.erase({wait.deferral->until_us, ticket});
    offer_again(wait);  // to the clients behind this one
    backend_.want_tick(0);
  }
  end_disk_read(ticket, wait);
  if (wait.has_tried && !mutant("try_keeps_element")) {
    offer_keys_of(wait);
  }
  const std::uint64_t now_us = backend_.now().monotonic_us;
  for (const ObjectKey& name : wait.keys) {
    const auto key = keys_.find(name);
    if (key == keys_.end()) {
      continue;  // the command named the key twice
    }
    auto& waiting = key->second.waiting;
    if (const auto same = waiting.find(wait.type); same != waiting.end()) {
      same->second.erase(ticket);
      if (same->second.empty()) {
        waiting.erase(same);
      }
    }
    remember(name, now_us);
  }
  forget_idle(now_us);
}

bool Waiters::end(const Session& session, End how) {
  const auto held = tickets_.find(&session);
  if (held == tickets_.end()) {
    return false;
  }
  ended_.emplace_back(held->second, how);
  return true;
}

// Keeps the state of a key for a while, even if no client waits for it.
Waiters::Key& Waiters::remember(const ObjectKey& name, std::uint64_t now_us) {
  constexpr std::uint64_t soon_us = 1'000'000;
  Key& key = keys_[name];
  if (key.waiting.empty() && (key.idle_us == 0 || key.idle_us + soon_us <= now_us)) {
    backend_.replica().blocked_keys().await(name);
    key.idle_us = now_us;
    idle_.emplace_back(now_us, name);
  }
  return key;
}

void Waiters::forget_idle(std::uint64_t now_us) {
  while (!idle_.empty() &&
         (idle_.size() > max_idle || idle_.front().first + QueueTurn::remembered_us <= now_us)) {
    const auto [since_us, name] = std::move(idle_.front());
    idle_.pop_front();
    const auto key = keys_.find(name);
    if (key != keys_.end() && key->second.waiting.empty() && key->second.idle_us == since_us) {
      backend_.replica().blocked_keys().forget(name);
      keys_.erase(key);
    }
  }
}

// ---------------------------------------------------------------- offers

void Waiters::note_writes(std::uint64_t now_us) {
  using Effect = replica::BlockedKeys::Effect;
  replica::Replica& replica = backend_.replica();
  for (const auto& [name, write] : replica.blocked_keys().take()) {
    const auto key = keys_.find(name);
    if (key == keys_.end()) {
      continue;
    }
    if (write.effect != Effect::changed && write.node != replica.node() &&
        write.node != strong_node) {
      // Any removal of an older version may be a blocking pop.
      const bool is_older = replica.feature_level(write.node) < wire::marked_pops_feature;
      if (write.effect == Effect::took || is_older || mutant("removal_takes_turn")) {
        turn_of(key->second, write.group, now_us).taken_elsewhere(now_us, is_older);
      }
    }
    // Even a removal may make a list visible, because objects of two types may lie under one key.
    if (!key->second.waiting.empty() && (ready_.empty() || ready_.back() != name)) {
      ready_.push_back(name);
    }
  }
}

std::optional<Waiters::Ticket> Waiters::next_in_line(const ObjectKey& name, ObjectType type,
                                                     Ticket behind) const {
  const auto key = keys_.find(name);
  if (key == keys_.end()) {
    return std::nullopt;
  }
  const auto waiting = key->second.waiting.find(type);
  if (waiting == key->second.waiting.end()) {
    return std::nullopt;
  }
  const auto next = waiting->second.upper_bound(behind);
  return next == waiting->second.end() ? std::nullopt : std::optional(*next);
}

bool Waiters::offer(const ObjectKey& name) {
  if (!backend_.replica().locks().allows(name.db, name.key, replica::KeyLocks::Use::write)) {
    is_blocked_ = true;
    hold_up(name);  // the lock stops all clients in line
    return true;
  }
  return offer_to_line(name, ObjectType::list) && offer_to_line(name, ObjectType::sorted_set) &&
         offer_to_line(name, ObjectType::stream);
}

// Offers the key to one client after the other, until nothing is left. A client that cannot take an
// element now keeps its place and is skipped. Readers of a stream take nothing away, and each reads
// from an ID of its own. If one consumer of a group finds nothing, the others will not either.
bool Waiters::offer_to_line(const ObjectKey& name, ObjectType type) {
  using enum BlockReason;
  std::set<std::string> dry_groups;
  tries_.clear();
  for (auto next = next_in_line(name, type, 0); next; next = next_in_line(name, type, *next)) {
    const std::optional<std::string> group = waits_.at(*next).streams.group;
    if (Session& session = *waits_.at(*next).session; session.forwarding().is_active()) {
      tries_[group.value_or("")] += session.blocked().has_backpressure() ? 0 : 1;
      continue;
    }
    if (group && dry_groups.contains(*group)) {
      continue;
    }
    if (disk_readers_.contains(*next)) {
      return true;
    }
    offered_ = &name;
    const BlockReason reason = waits_.at(*next).session->take_offered();
    offered_ = nullptr;
    if (group && (reason == element || reason == time_slice)) {
      dry_groups.insert(*group);
    }
    switch (reason) {
      case none:
      case leader:
        break;
      case element:
        if (type != ObjectType::stream && !passes_over(*next, name)) {
          return true;
        }
        break;
      case disk_read:
        return true;
      case node_busy:
      case write_pause:
        hold_up(name);
        return false;
      case key_lock:
        is_blocked_ = true;
        [[fallthrough]];
      default:
        hold_up(name);
    }
  }
  return true;
}

std::function<void()> Waiters::begin_disk_read(const Session& session) {
  const Ticket ticket = tickets_.at(&session);
  disk_readers_.insert(ticket);
  return [this, ticket] {
    if (const auto wait = waits_.find(ticket); wait != waits_.end()) {
      end_disk_read(ticket, wait->second);
    }
  };
}

void Waiters::end_disk_read(Ticket ticket, const Wait& wait) {
  if (disk_readers_.erase(ticket) == 0) {
    return;
  }
  offer_keys_of(wait);
  for (const Ticket late : std::exchange(held_timeouts_, {})) {
    if (waits_.contains(late)) {
      time_out(late);
    }
  }
  backend_.want_tick(0);
}

// A client must not time out beside an element, only because the disk is read for its line.
void Waiters::time_out(Ticket ticket) {
  const auto shares_key = [&](Ticket reader) {
    const std::vector<ObjectKey>& keys = waits_.at(reader).keys;
    return std::ranges::find_first_of(keys, waits_.at(ticket).keys) != keys.end();
  };
  if (std::ranges::any_of(disk_readers_, shares_key)) {
    held_timeouts_.push_back(ticket);
  } else {
    ended_.emplace_back(ticket, End::timeout);
  }
}

void Waiters::hold_up(const ObjectKey& name) {
  const auto key = keys_.find(name);
  if (key != keys_.end() && !std::exchange(key->second.held_up, true)) {
    held_up_.push_back(name);
  }
}

void Waiters::offer_again(const Wait& wait) {
  if (wait.deferral && !mutant("left_for_ever")) {
    ready_.insert(ready_.end(), wait.keys.begin(), wait.keys.end());
  }
}

void Waiters::offer_keys_of(const Wait& wait) {
  for (const ObjectKey& key : wait.keys) {
    if (ready_.empty() || ready_.back() != key) {
      ready_.push_back(key);
    }
  }
  backend_.wake_by(backend_.now().monotonic_us);
}

bool Waiters::passes_over(Ticket ticket, const ObjectKey& key) const {
  const auto wait = waits_.find(ticket);
  return wait != waits_.end() && wait->second.deferral && wait->second.deferral->key != key;
}

void Waiters::serve() {
  if (keys_.empty() || offered_ != nullptr) {
    return;
  }
  const std::uint64_t now_us = backend_.now().monotonic_us;
  for (;;) {
    note_writes(now_us);
    while (!deferrals_.empty() && deferrals_.begin()->first <= now_us) {
      offer_again(waits_.at(deferrals_.begin()->second));
      deferrals_.erase(deferrals_.begin());
    }
    while (!deadlines_.empty() && deadlines_.begin()->first <= now_us) {
      offer_again(waits_.at(deadlines_.begin()->second));
      time_out(deadlines_.begin()->second);
      deadlines_.erase(deadlines_.begin());
    }
    if (ready_.empty() && ended_.empty()) {
      break;
    }
    const auto ready = std::exchange(ready_, {});
    for (auto key = ready.begin(); key != ready.end(); ++key) {
      if (!offer(*key)) {
        std::for_each(std::next(key), ready.end(), [&](const auto& rest) { hold_up(rest); });
        break;
      }
    }
    end_waits();
  }
  forget_idle(now_us);
  if (!deadlines_.empty()) {
    backend_.wake_by(deadlines_.begin()->first);
  }
  if (!deferrals_.empty()) {
    backend_.wake_by(deferrals_.begin()->first);
  }
}

void Waiters::end_waits() {
  for (const auto& [ticket, how] : std::exchange(ended_, {})) {
    const auto wait = waits_.find(ticket);
    if (wait == waits_.end()) {
      continue;
    }
    if (wait->second.session->forwarding().is_active() && !mutant("timeout_ends_try")) {
      wait->second.end = wait->second.end.value_or(how);
    } else {
      wait->second.session->end_wait(how);
    }
  }
}

void Waiters::serve_all() {
  end_strong_waits_without_leader();
  for (const ObjectKey& name : std::exchange(held_up_, {})) {
    if (const auto key = keys_.find(name); key != keys_.end()) {
      key->second.held_up = false;
      ready_.push_back(name);
    }
  }
  is_blocked_ = false;
  serve();
  lock_wait_.set_blocked(backend_.replica().locks(), is_blocked_);
}

// ---------------------------------------------------------------- strong keys

bool Waiters::is_strong(const ObjectKey& key) const {
  const strong::Settings* const rules = backend_.replica().strong_state().rules();
  return rules != nullptr && rules->rule_of(key) != nullptr;
}

bool Waiters::reads_copy(Session& session) const {
  return offered_ != nullptr ? session.proxy() != nullptr || is_strong(*offered_)
                             : session.forwarding().has_found_nothing();
}

bool Waiters::begin_try(Session& session, std::size_t clients) {
  Wait& wait = waits_.at(tickets_.at(&session));
  std::size_t& tries = tries_[wait.streams.group.value_or("")];
  if (tries >= clients && (clients == 0 || !mutant("every_waiter_tries"))) {
    return false;
  }
  ++tries;
  if (session.proxy() != nullptr) {
    hold_up(*offered_);  // it leaves the line, and its node may never send the call again
  } else {
    wait.has_tried = true;
  }
  session.executor().pass_on();
  return true;
}

// An element may have come since the leader has looked.
void Waiters::wait_again(const Session& session) {
  const Ticket ticket = tickets_.at(&session);
  const Wait& wait = waits_.at(ticket);
  if (wait.end) {
    ended_.emplace_back(ticket, *wait.end);
    backend_.wake_by(backend_.now().monotonic_us);
  } else if (!mutant("no_look_after_try")) {
    offer_keys_of(wait);
  }
}

// The local copy does not change then, although the majority may have elements.
void Waiters::end_strong_waits_without_leader() {
  replica::Replica& replica = backend_.replica();
  if (waits_.empty() || replica.strong_state().rules() == nullptr) {
    return;
  }
  const replica::Now now = backend_.now();
  if (replica.forwarder().without_leader_us(now) < replica::strong_timeout_us ||
      now.monotonic_us < next_leader_check_us_ || mutant("minority_waits_for_ever")) {
    return;
  }
  next_leader_check_us_ = now.monotonic_us + replica::second_us;  // ordinary waits may be many
  for (const auto& [ticket, wait] : waits_) {
    if (std::ranges::any_of(wait.keys, [&](const ObjectKey& key) { return is_strong(key); })) {
      ended_.emplace_back(ticket, End::no_leader);
    }
  }
}

// ---------------------------------------------------------------- turns of nodes

QueueTurn& Waiters::turn_of(Key& key, const std::string& group, std::uint64_t now_us) {
  if (std::has_single_bit(key.turns.size()) && !key.turns.contains(group)) {  // groups come and go
    std::erase_if(key.turns, [&](const auto& one) { return one.second.is_idle(now_us); });
  }
  return key.turns[group];
}

std::optional<Deferral> Waiters::ask_for_turn(const Session& session, const QueueName& queue,
                                              const First& first) {
  const replica::Replica& replica = backend_.replica();
  if (replica.live_members() == 1 || session.proxy() != nullptr) {
    return std::nullopt;
  }
  const replica::Now now = backend_.now();
  note_writes(now.monotonic_us);
  const Sibling* const written = first();
  const std::uint64_t written_ms = written == nullptr ? 0 : hlc_unix_ms(written->hlc);
  const Wait* const wait = hold(session) ? &waits_.at(tickets_.at(&session)) : nullptr;
  QueueTurn& turn = turn_of(remember(queue.key, now.monotonic_us), queue.group, now.monotonic_us);
  const std::uint64_t at_us =
      turn.plan({.rank = replica.rank(queue.key),
                 .members = replica.live_members(),
                 .round_trip_us = mutant("round_trip_ignored") ? 0 : replica.round_trip_us(),
                 .has_just_come = wait != nullptr && !wait->deferral,
                 .is_own = written != nullptr && written->dot.origin.node == replica.node(),
                 .age_us = (now.unix_ms - std::min(written_ms, now.unix_ms)) * 1000},
                now.monotonic_us);
  // The only consumer must not time out beside an element.
  const bool is_last_chance = wait != nullptr && wait->deadline_us &&
                              *wait->deadline_us <= now.monotonic_us &&
                              !turn.was_taken_elsewhere_after(wait->since_us);
  if (at_us <= now.monotonic_us || is_last_chance) {
    return std::nullopt;
  }
  return Deferral{queue.key, at_us};
}

void Waiters::took(const QueueName& queue) {
  const std::uint64_t now_us = backend_.now().monotonic_us;
  turn_of(remember(queue.key, now_us), queue.group, now_us).taken_here(now_us);
}

void Waiters::found_empty(const QueueName& queue) {
  if (const auto key = keys_.find(queue.key); key != keys_.end()) {
    if (const auto turn = key->second.turns.find(queue.group); turn != key->second.turns.end()) {
      turn->second.found_empty();
    }
  }
}

void Waiters::defer(const Session& session, std::optional<Deferral> deferral) {
  const Ticket ticket = tickets_.at(&session);
  Wait& wait = waits_.at(ticket);
  if (wait.deferral) {
    deferrals_.erase({wait.deferral->until_us, ticket});
  }
  if (wait.deferral && deferral && wait.deferral->key != deferral->key &&
      wait.type != ObjectType::stream) {
    ready_.push_back(
        wait.deferral->key);  // the clients behind this one need deferrals of their own
  }
  if (deferral) {
    deferrals_.emplace(deferral->until_us, ticket);
    backend_.wake_by(deferral->until_us);
  }
  wait.deferral = std::move(deferral);
}

bool Waiters::is_deferred(const Session& session) const {
  return hold(session) && waits_.at(tickets_.at(&session)).deferral.has_value();
}

}  // namespace starling::resp
