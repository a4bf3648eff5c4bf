#include "server/replica/shards/guest_links.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "crdt/mutants.h"
#include "server/replica/base/splitmix.h"

namespace starling::replica {

// ---------------------------------------------------------------- inputs

bool GuestLinks::take(const PeerConnected& input, Now now) {
  auto dial = dials_.extract(input.dial.value_or(0));
  if (dial) {
    send_hello(
        guests_[input.connection] = {input.connection, std::move(dial.mapped()), now.monotonic_us});
  }
  return !dial.empty();
}

bool GuestLinks::take(const DialFailed& input, Now now) {
  const auto dial = dials_.extract(input.dial);
  if (dial) {
    dial_later(dial.mapped(), input.why.empty() ? "it is unreachable" : input.why, now);
  }
  return !dial.empty();
}

bool GuestLinks::take(const PeerClosed& input, Now now) {
  const auto guest = guests_.find(input.connection);
  if (guest == guests_.end()) {
    return false;
  }
  drop(guest->second,
       "it has closed the connection" + (input.why.empty() ? "" : " (" + input.why + ")") +
           "; name the --peer address of a node that has a shard",
       now);
  return true;
}

bool GuestLinks::take(const PeerHeard& input, Now now) {
  const auto guest = guests_.find(input.connection);
  if (guest != guests_.end()) {
    guest->second.heard_us = now.monotonic_us;
  }
  return guest != guests_.end();
}

// The listener of the other node cannot tell a guest from a member. So its first message is a
// Hello, which is ignored.
bool GuestLinks::take(PeerReceived& input, Now now) {
  const ConnectionId connection = input.connection;
  const auto* const bytes = std::get_if<wire::Guest>(&input.message);
  if (bytes != nullptr && replicator_.connections().release(connection)) {
    if (!own_) {
      effects_.closes.push_back({connection});
      return true;
    }
    send_hello(guests_[connection] = {connection, ""});
  }
  if (!take(PeerHeard{connection}, now)) {
    return false;
  }
  Guest& guest = guests_.at(connection);
  Channels& channels = replicator_.channels();
  if (bytes != nullptr) {
    revision_ += std::exchange(guest.fitness, bytes->fitness) != bytes->fitness ? 1 : 0;
    if (auto message = decode_guest_message(bytes->bytes);
        message && (guest.hello || std::holds_alternative<GuestHello>(*message) ||
                    std::holds_alternative<SplitHello>(*message))) {
      std::visit([&](auto& one) { on(guest, std::move(one), now); }, *message);
    } else {
      drop(guest, "it has sent a message that this version does not know", now);
    }
  } else if (const auto* interest = std::get_if<wire::Interest>(&input.message)) {
    channels.interest(connection, *interest);
  } else if (const auto* ack = std::get_if<wire::Ack>(&input.message)) {
    channels.acknowledged(connection, ack->message_bytes);
  } else if (auto* messages = std::get_if<wire::Messages>(&input.message);
             messages != nullptr && guest.hello) {
    // The sender has closed its member link. Messages that are still on that link are older.
    if (const Link* const link = replicator_.link_to(guest.hello->sender.node);
        link != nullptr && !mutant("messages_on_both_links")) {
      replicator_.connections().disconnect(*link, now);
    }
    channels.heard(guest.messages.receive(std::move(*messages)));
    if (guest.messages.is_ack_due()) {
      effects_.sends.push_back({connection, wire::Ack{{}, {}, 0, 0, guest.messages.acknowledge()}});
    }
  }
  return true;
}

void GuestLinks::on(Guest& guest, GuestHello hello, Now now) {
  const std::uint64_t node = hello.sender.node;
  if (guest.hello) {
    const bool is_newer = std::pair(hello.revision, hello.halves.size()) >
                          std::pair(guest.hello->revision, guest.hello->halves.size());
    if (is_newer && node == guest.hello->sender.node) {
      guest.hello = std::move(hello);
      set_reach(guest);
      ++revision_;
    }
    return;
  }
  if (hello.cluster != config_.cluster) {
    drop(guest, "it belongs to cluster \"" + hello.cluster + "\"; check --cluster", now);
    return;
  }
  if (!guest.dialed.empty()) {
    addresses_[guest.dialed].node = node;
  }
  const Guest* const old = greeted_.contains(node) ? &guests_.at(greeted_.at(node)) : nullptr;
  if (node == own_->sender.node || replicator_.connections().is_cut(node) ||
      (old != nullptr && !replaces(guest, hello, *old))) {
    drop(guest, {}, now);
    return;
  }
  if (old != nullptr) {
    drop(*old, {}, now);
  }
  guest.hello = std::move(hello);
  greeted_[node] = guest.connection;
  ++revision_;
  set_reach(guest);
  if (!own_->halves.empty()) {
    send_hello(guest);  // the first one could not know that the guest reads a SplitHello
  }
  if (auto interest = replicator_.channels().own_interest()) {
    effects_.sends.push_back({guest.connection, std::move(*interest)});
  }
  send(guest, GuestHeartbeat{guest.hello->revision, map_.hash(), !has_met_ && is_met(node)});
}

// Both sides keep the same connection, by the rule of Handshake::drop_duplicates.
bool GuestLinks::replaces(const Guest& guest, const GuestHello& hello, const Guest& old) const {
  if (hello.process != old.hello->process) {
    return old.hello->process < hello.process;
  }
  return guest.dialed.empty() == old.dialed.empty() ||
         guest.dialed.empty() == (hello.sender.node < own_->sender.node);
}

void GuestLinks::on(Guest& guest, GuestHeartbeat heartbeat, Now) {
  if (heartbeat.report) {
    guest.report = std::exchange(heartbeat.report, std::nullopt);
  }
  guest.heartbeat = heartbeat;
  if (heartbeat.heard != own_->revision) {
    send_hello(guest);
  }
  if (heartbeat.wants_map) {
    send(guest, map_.oldest_first());
  }
  if (!guest.dialed.empty()) {
    addresses_[guest.dialed].failures = 0;
  }
}

void GuestLinks::on(Guest& guest, MapCopy entries, Now) {
  for (SlotMap::Entry& entry : entries) {
    map_.learn(std::move(entry));
  }
  has_met_ = has_met_ || is_met(guest.hello->sender.node);
}

// ---------------------------------------------------------------- connections

// A member gets published messages over its other link, behind the entries.
void GuestLinks::set_reach(const Guest& guest) {
  const wire::ShardTag& theirs = guest.hello->tag;
  const bool may_be_member = theirs.id == 0 || own_->tag.id == 0 ||
                             is_same_shard(own_->tag, theirs) ||
                             replicator_.link_to(guest.hello->sender.node) != nullptr;
  replicator_.channels().connected(guest.connection,
                                   may_be_member ? Reach::nothing : Reach::global_channels);
}

void GuestLinks::send(const Guest& guest, const GuestMessage& message) {
  effects_.sends.push_back(
      {guest.connection, wire::Guest{encode_guest_message(message), own_->sender.fitness}});
}

void GuestLinks::send_hello(const Guest& guest) {
  guest.fitness && !own_->halves.empty() ? send(guest, SplitHello{*own_}) : send(guest, *own_);
}

void GuestLinks::drop(const Guest& guest, std::string why, Now now) {
  const ConnectionId connection = guest.connection;
  if (guest.hello) {
    greeted_.erase(guest.hello->sender.node);
    ++revision_;
  }
  if (!guest.dialed.empty()) {
    dial_later(guest.dialed, std::move(why), now);
  }
  replicator_.channels().lost(connection);
  effects_.closes.push_back({connection});
  guests_.erase(connection);
}

void GuestLinks::close_all(Now now) {
  while (!guests_.empty()) {
    drop(guests_.begin()->second, {}, now);
  }
}

void GuestLinks::dial_later(const std::string& address, std::string why, Now now) {
  Address& state = addresses_[address];
  state.is_in_use = false;
  state.next_dial_us =
      now.monotonic_us + dial_backoff_us(state.failures++, random_ = splitmix64(random_));
  if (!why.empty()) {
    state.problem = std::move(why);
  }
}

void GuestLinks::dial(const std::string& address, Now now) {
  Address& state = addresses_[address];
  if (!address.empty() && !state.is_in_use && now.monotonic_us >= state.next_dial_us &&
      state.node != own_->sender.node && !greeted_.contains(state.node)) {
    state.is_in_use = true;
    dials_[++last_dial_] = address;
    effects_.dials.push_back({last_dial_, address});
  }
}

void GuestLinks::dial_missing(Now now) {
  for (const auto& [id, entry] : map_.entries()) {
    for (const shard::Member& member : entry.route.members) {
      if (!entry.is_forgotten && member.node != own_->sender.node &&
          !greeted_.contains(member.node) && !replicator_.connections().is_cut(member.node)) {
        dial(member.peer_address, now);
      }
    }
  }
  for (const std::string& address : config_.meet) {
    dial(address, now);
  }
}

// ---------------------------------------------------------------- the tick

void GuestLinks::poll(GuestHello hello, Now now) {
  hello.revision = own_ ? own_->revision : 0;
  const bool has_changed = hello != own_;
  hello.revision += has_changed ? 1 : 0;
  own_ = std::move(hello);
  const auto timeout_us =
      second_us + static_cast<std::uint64_t>(config_.peer_timeout.count()) * 1000;
  for (auto next = guests_.begin(); next != guests_.end();) {
    Guest& guest = (next++)->second;
    const bool is_silent = fitness_.is_silent(guest.heard_us, now);
    revision_ += std::exchange(guest.is_silent, is_silent) != is_silent ? 1 : 0;
    if (now.monotonic_us >= guest.heard_us + timeout_us ||
        (guest.hello && replicator_.connections().is_cut(guest.hello->sender.node))) {
      drop(guest, "it is silent; name the --peer address of a node that has a shard", now);
    } else if (guest.hello) {
      set_reach(guest);
      if (has_changed) {
        send_hello(guest);
      }
    }
  }
  dial_missing(now);
  send_heartbeats(now);
}

// Each poll asks one node whose map differs. To ask all would cost the square of their number.
void GuestLinks::send_heartbeats(Now now) {
  const std::uint64_t hash = map_.hash();
  const bool is_due = now.monotonic_us >= next_heartbeat_us_;
  next_heartbeat_us_ = is_due ? now.monotonic_us + second_us : next_heartbeat_us_;
  std::vector<Guest*> differing;
  for (auto& [connection, guest] : guests_) {
    if (guest.hello && is_due) {
      send(guest, GuestHeartbeat{guest.hello->revision, hash, false, report_});
    }
    if (guest.heartbeat &&
        (guest.heartbeat->map_hash != hash || (!has_met_ && is_met(guest.hello->sender.node)))) {
      differing.push_back(&guest);
    }
  }
  if (!differing.empty()) {
    Guest& guest = *differing[(random_ = splitmix64(random_)) % differing.size()];
    guest.heartbeat.reset();
    send(guest, GuestHeartbeat{guest.hello->revision, hash, true});
  }
}

void GuestLinks::collect(PeerEffects& effects) {
  const auto move_all = [](auto& from, auto& to) {
    std::ranges::move(from, std::back_inserter(to));
    from.clear();
  };
  move_all(effects_.sends, effects.sends);
  move_all(effects_.dials, effects.dials);
  move_all(effects_.closes, effects.closes);
}

// ---------------------------------------------------------------- queries

const GuestHello* GuestLinks::hello_of(std::uint64_t node) const {
  const auto found = greeted_.find(node);
  return found == greeted_.end() ? nullptr : &*guests_.at(found->second).hello;
}

std::vector<const GuestHello*> GuestLinks::hellos() const {
  std::vector<const GuestHello*> all;
  for (const auto& [node, connection] : greeted_) {
    all.push_back(&*guests_.at(connection).hello);
  }
  return all;
}

Fitness GuestLinks::fitness_of(std::uint64_t node) const {
  const auto found = greeted_.find(node);
  if (found == greeted_.end()) {
    return Fitness::not_serving;
  }
  const Guest& guest = guests_.at(found->second);
  const Fitness told =
      guest.fitness.value_or(guest.hello->sender.is_ready ? Fitness::fit : Fitness::not_serving);
  return guest.is_silent ? std::max(told, Fitness::silent) : told;
}

std::map<std::uint64_t, MemberReport> GuestLinks::reports() const {
  std::map<std::uint64_t, MemberReport> all;
  for (const auto& [node, connection] : greeted_) {
    if (const auto& report = guests_.at(connection).report) {
      all.emplace(node, *report);
    }
  }
  if (own_ && report_) {
    all.emplace(own_->sender.node, *report_);
  }
  return all;
}

bool GuestLinks::is_met(std::uint64_t node) const {
  return std::ranges::any_of(config_.meet, [&](const std::string& address) {
    return addresses_.contains(address) && addresses_.at(address).node == node;
  });
}

std::string GuestLinks::meet_problem() const {
  std::string text;
  for (const std::string& address : config_.meet) {
    const Address state = addresses_.contains(address) ? addresses_.at(address) : Address();
    if (!has_met_ && (!own_ || state.node != own_->sender.node)) {
      text += (text.empty() ? "" : "; ") + address + ": " + state.problem;
    }
  }
  return text.empty() ? text : "no node of --meet was reached yet (" + text + ")";
}

}  // namespace starling::replica
