#include "server/resp/session/waiters.h"

#include <algorithm>
#include <iterator>
#include <limits>

#include "crdt/mutants.h"
#include "server/replica/base/splitmix.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

// A node leaves an element to other nodes for at most this long, and for one round trip to each of
// them. Between nodes in one place, an element and a waiting client meet within 100 ms
// (docs/semantics.md).
constexpr std::uint64_t longest_us = 60'000;
// The limit of that wait, however long the round trips are.
constexpr std::uint64_t longest_distant_us = 1'000'000;
// A node counts as taking from a key for this long after its last element.
constexpr std::uint64_t remembered_us = 10'000'000;
constexpr std::size_t most_idle = 10'000;
// A node looks at this many elements to find one that it may take.
constexpr std::size_t most_looked_at = 64;

std::uint64_t weight(const std::string& name, std::uint64_t node) {
  return replica::splitmix64(hash_key(name) ^ replica::splitmix64(node));
}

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
  waits_.emplace(ticket, Wait{&session, keys, type, deadline_us, std::move(streams)});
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
         (idle_.size() > most_idle || idle_.front().first + remembered_us <= now_us)) {
    const auto [since_us, name] = std::move(idle_.front());
    idle_.pop_front();
    const auto key = keys_.find(name);
    if (key != keys_.end() && key->second.waiting.empty() && key->second.idle_us == since_us) {
      backend_.replica().blocked_keys().forget(name);
      again_.erase({key->second.again_us, name});
      keys_.erase(key);
    }
  }
}

// ---------------------------------------------------------------- offers

void Waiters::note(const replica::BlockedKeys::Written& written, std::uint64_t now_us) {
  const auto found = keys_.find(written.key);
  if (found == keys_.end()) {
    return;
  }
  if (written.took && written.node != backend_.replica().node()) {
    found->second.takers[written.node] = now_us;
  }
  if (!written.took && !found->second.waiting.empty()) {
    ready_.push_back(written.key);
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
  using enum Session::Awaits;
  std::set<std::string> dry_groups;
  for (auto next = next_in_line(name, type, 0); next; next = next_in_line(name, type, *next)) {
    const std::optional<std::string> group = waits_.at(*next).streams.group;
    if (group && dry_groups.contains(*group)) {
      continue;
    }
    offered_ = &name;
    const Session::Awaits awaits = waits_.at(*next).session->take_offered();
    offered_ = nullptr;
    if (group && (awaits == element || awaits == turn)) {
      dry_groups.insert(*group);
    }
    switch (awaits) {
      case nothing:
        break;
      case element:
        if (type != ObjectType::stream) {
          return true;
        }
        break;
      case node:
      case pause:
        hold_up(name);
        return false;
      default:
        hold_up(name);
    }
  }
  return true;
}

void Waiters::hold_up(const ObjectKey& name) {
  const auto key = keys_.find(name);
  if (key != keys_.end() && !std::exchange(key->second.held_up, true)) {
    held_up_.push_back(name);
  }
}

void Waiters::offer_again(const ObjectKey& name, std::uint64_t at_us) {
  const std::uint64_t now_us = backend_.now().monotonic_us;
  Key& key = remember(name, now_us);
  if ((key.again_us <= now_us || at_us < key.again_us) && !mutant("left_for_ever")) {
    again_.erase({key.again_us, name});
    key.again_us = at_us;
    again_.emplace(at_us, name);
    backend_.wake_by(at_us);
  }
}

void Waiters::serve() {
  if (keys_.empty() || offered_ != nullptr) {
    return;
  }
  const std::uint64_t now_us = backend_.now().monotonic_us;
  for (;;) {
    for (const auto& written : backend_.replica().blocked_keys().take()) {
      note(written, now_us);
    }
    while (!again_.empty() && again_.begin()->first <= now_us) {
      ready_.push_back(again_.begin()->second);
      again_.erase(again_.begin());
    }
    while (!deadlines_.empty() && deadlines_.begin()->first <= now_us) {
      ended_.emplace_back(deadlines_.begin()->second, End::timeout);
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
    for (const auto& [ticket, how] : std::exchange(ended_, {})) {
      if (const auto wait = waits_.find(ticket); wait != waits_.end()) {
        wait->second.session->end_wait(how);
      }
    }
  }
  forget_idle(now_us);
  if (!deadlines_.empty()) {
    backend_.wake_by(deadlines_.begin()->first);
  }
  if (!again_.empty()) {
    backend_.wake_by(again_.begin()->first);
  }
}

void Waiters::serve_all() {
  for (const ObjectKey& name : std::exchange(held_up_, {})) {
    if (const auto key = keys_.find(name); key != keys_.end()) {
      key->second.held_up = false;
      ready_.push_back(name);
    }
  }
  serve();
}

// ---------------------------------------------------------------- sharing between nodes

std::uint64_t Waiters::patience_us(const ObjectKey& key, const Offered& offered) const {
  const replica::Replica& replica = backend_.replica();
  const std::uint64_t self = replica.node();
  const std::uint64_t now_us = backend_.now().monotonic_us;
  bool known = false;        // true if this node takes from the key
  std::uint64_t others = 0;  // number of other nodes that take from it
  std::uint64_t before = 0;
  const std::string& share = offered.share.empty() ? offered.name : offered.share;
  if (const auto found = keys_.find(key); found != keys_.end()) {
    for (const auto& [node, last_us] : found->second.takers) {
      if (last_us + remembered_us > now_us) {
        known = known || node == self;
        others += node != self ? 1 : 0;
        before += weight(share, node) > weight(share, self) ? 1 : 0;
      }
    }
  }
  if (others > 0) {
    return before == 0 ? 0 : turns_us(before, others);
  }
  // If this node does not take from the key yet, the node of the writer goes first, because a
  // client may wait there.
  return known || offered.writer == self ? 0
                                         : turns_us(1 + replica.rank(key), replica.live_members());
}

// The element must reach the node whose turn it is, and the removal must come back.
std::uint64_t Waiters::turns_us(std::uint64_t before, std::uint64_t turns) const {
  const std::uint64_t round_trip_us =
      mutant("round_trip_ignored") ? 0 : backend_.replica().round_trip_us();
  return std::min(before * (longest_us / turns + round_trip_us), longest_distant_us);
}

bool Waiters::is_shared(const ObjectKey& key) const {
  const auto found = keys_.find(key);
  return found != keys_.end() && std::ranges::any_of(found->second.takers, [&](const auto& taker) {
           return taker.first != backend_.replica().node() &&
                  taker.second + remembered_us > backend_.now().monotonic_us;
         });
}

Waiters::Turn::Turn(Waiters& waiters, const ObjectKey& key)
    : waiters_(waiters),
      key_(key),
      now_(waiters.backend_.now()),
      again_us_(std::numeric_limits<std::uint64_t>::max()) {}

std::optional<std::uint64_t> Waiters::Turn::patience(const Offered& offered) {
  const std::uint64_t patience = waiters_.patience_us(key_, offered);
  // Measures by the clock of the writer, which may be ahead, and by this node's clock since it
  // first saw the element.
  std::uint64_t since_us = now_.monotonic_us;
  if (const auto known = waiters_.keys_.find(key_); known != waiters_.keys_.end()) {
    const auto seen = known->second.left.find(offered.name);
    since_us = seen == known->second.left.end() ? since_us : seen->second;
  }
  const std::uint64_t written_ms = std::min(hlc_unix_ms(offered.written), now_.unix_ms);
  const std::uint64_t lain_us =
      std::max(now_.monotonic_us - since_us, (now_.unix_ms - written_ms) * 1000);
  if (lain_us >= patience) {
    return patience;
  }
  left_.emplace(offered.name, since_us);
  again_us_ = std::min(again_us_, now_.monotonic_us + patience - lain_us);
  return std::nullopt;
}

void Waiters::Turn::pass() {
  if (!left_.empty()) {
    waiters_.offer_again(key_, again_us_);
    waiters_.keys_.at(key_).left = std::move(left_);
  }
}

// Takes in order, unless several nodes take from the key. Elements of other nodes are taken from
// the far end, because their owners reach those last (like thieves in Blumofe, Leiserson 1999).
std::optional<std::size_t> Waiters::choose(const ObjectKey& name, const Next& next) {
  const bool shared = is_shared(name);
  auto offered = next(shared ? most_looked_at : 1);
  if (!shared && !offered.empty() && patience_us(name, offered.front()) > 0) {
    offered = next(most_looked_at);  // all of them begin to wait for their node at the same time
  }
  Turn turn(*this, name);
  std::optional<std::size_t> allowed;
  std::uint64_t least = std::numeric_limits<std::uint64_t>::max();
  for (std::size_t i = 0; i < offered.size() && least > 0; ++i) {
    const auto patience = turn.patience(offered[i]);
    if (patience && (shared ? *patience <= least : i == 0)) {
      allowed = i;
      least = *patience;
    }
  }
  if (!allowed) {
    turn.pass();
  }
  return allowed;
}

void Waiters::took(const ObjectKey& key) {
  const std::uint64_t now_us = backend_.now().monotonic_us;
  remember(key, now_us).takers[backend_.replica().node()] = now_us;
}

}  // namespace starling::resp
