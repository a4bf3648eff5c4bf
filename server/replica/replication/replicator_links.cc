// Connections to other nodes: dialling, timeouts, and `kvctl partition`.
#include <algorithm>
#include <utility>

#include "server/replica/replication/replicator.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t dial_delay_us = 50'000;
constexpr std::uint64_t dial_delay_max_us = 3'000'000;

constexpr const char* is_no_peer_port =
    "name the address that a member has for other nodes (--peer)";

}  // namespace

std::uint64_t dial_backoff_us(std::uint64_t failures, std::uint64_t random) {
  const std::uint64_t delay =
      std::min(dial_delay_max_us, dial_delay_us << std::min<std::uint64_t>(failures, 6));
  return delay / 2 + random % delay;
}

void Replicator::end(Link& link, wire::Goodbye::Reason reason, std::string detail, Now now) {
  ++refused_[static_cast<std::size_t>(reason)];
  say(link.connection, wire::Goodbye{reason, std::move(detail)});
  reason == wire::Goodbye::Reason::duplicate ? dial_later(link, now) : rest(link.dialed, now);
  closes_.push_back({link.connection});
  lose(link);
}

// Uses the longest delay after a refusal by either side, because the next attempt will be refused
// as well.
void Replicator::rest(const std::string& dialed, Now now) {
  if (!dialed.empty()) {
    DialState& dial = dials_[dialed];
    dial.failures = 6;
    dial.next_us = now.monotonic_us + dial_delay_max_us;
  }
}

// A connection that lasted less than a second counts as a failed attempt.
void Replicator::dial_later(const Link& link, Now now) {
  if (!link.dialed.empty()) {
    DialState& dial = dials_[link.dialed];
    dial.failures = now.monotonic_us > link.opened_us + second_us ? 0 : dial.failures + 1;
    dial.failed_us = link.greeted ? dial.failed_us : now.monotonic_us;
    dial.next_us = now.monotonic_us + dial_backoff_us(dial.failures, random());
  }
}

void Replicator::connected(const PeerConnected& input, Now now) {
  follow_shard(now);
  look_around_us_ = 0;
  std::string dialed;
  for (auto& [address, state] : dials_) {
    if (input.dial && state.dial == *input.dial) {
      state.dial = 0;
      dialed = address;
    }
  }
  // A refused node has entries that no member may accept. A new node that joins through it would
  // get them.
  if (stopping_ || cut_all_ || !fence_.empty()) {
    closes_.push_back({input.connection});
    wants_tick_ = true;
    return;
  }
  Link& link = links_[input.connection];
  link.connection = input.connection;
  link.outbound = input.dial.has_value();
  link.dialed = std::move(dialed);
  link.opened_us = link.last_heard_us = now.monotonic_us;
  link.told_shard = group_.shard_tag();
  say(link.connection, hello(now));
}

void Replicator::dial_failed(const DialFailed& input, Now now) {
  look_around_us_ = 0;
  for (auto& [address, state] : dials_) {
    if (state.dial == input.dial) {
      state.dial = 0;
      ++state.failures;
      state.next_us = now.monotonic_us + dial_backoff_us(state.failures, random());
      state.why = input.why;
      state.failed_us = now.monotonic_us;
      note_join_problem(address, input.why.empty() ? "it is unreachable" : input.why);
    }
  }
}

bool Replicator::has_failed_to_reach(const wire::Member& member, std::uint64_t since_us) const {
  const auto dial = dials_.find(member.peer_address);
  return dial != dials_.end() && dial->second.failed_us >= std::max<std::uint64_t>(since_us, 1);
}

// Replaces the error of an earlier attempt to reach the node of this link.
void Replicator::note_dial_problem(const Link& link, std::string why) {
  const wire::Member* const member = link.greeted ? members_.find(link.node) : nullptr;
  const std::string& address = member != nullptr ? member->peer_address : link.dialed;
  if (!address.empty()) {
    dials_[address].why = std::move(why);
  }
}

void Replicator::note_join_problem(const std::string& address, const std::string& why,
                                   bool is_logged) {
  const bool is_known =  // a member that is away now
      led_to_members_.contains(address) ||
      std::ranges::any_of(members_.all(), [&](const wire::Member& member) {
        return member.node != node_ && member.peer_address == address;
      });
  if (is_known || std::ranges::find(config_.join, address) == config_.join.end()) {
    return;
  }
  if (std::string& known = join_problems_[address]; known != why) {
    known = why;
    if (!is_logged) {
      event(Severity::warning, "--join " + address + " has led to no member yet: " + why);
    }
  }
}

// All nodes have the same list, so the own address among others is no mistake.
void Replicator::note_join_to_itself(const std::string& address) {
  if (config_.join.size() == 1) {
    note_join_problem(address,
                      "that is this node itself; name another member. A new cluster begins with a "
                      "node that has an empty directory and no --join");
  }
}

std::string Replicator::join_problems() const {
  std::string text;
  for (const auto& [address, why] : join_problems_) {
    text += (text.empty() ? "" : "; ") + address + ": " + why;
  }
  return text;
}

void Replicator::closed(const PeerClosed& input, Now now) {
  look_around_us_ = 0;
  const auto it = links_.find(input.connection);
  if (it == links_.end()) {
    return;
  }
  if (it->second.greeted) {
    event(Severity::info, "lost the connection to " + it->second.name);
  } else {
    note_join_problem(it->second.dialed, "it did not answer as a node does" +
                                             (input.why.empty() ? "" : " (" + input.why + ")") +
                                             "; " + is_no_peer_port);
  }
  note_dial_problem(it->second, input.why.empty() ? "it has closed the connection" : input.why);
  dial_later(it->second, now);
  lose(it);
  wants_tick_ = true;
}

// Keeps figures for members only, for the reason at note_vectors.
Replicator::Links::iterator Replicator::lose(Links::iterator it) {
  const Link& link = it->second;
  if (link.greeted && members_.find(link.node) != nullptr) {
    PastLinks& past = past_links_[link.node];
    if (link.last_heard_us >= past.last_heard_us) {  // of two links the older one may end later
      past.last_heard_us = link.last_heard_us;
      past.clock_skew_ms = link.clock_skew_ms;
    }
    past.sent_bytes += link.sent_bytes;
    past.received_bytes += link.received_bytes;
  }
  channels_.lost(link.connection);
  const std::uint64_t node = link.node;
  const auto next = links_.erase(it);
  if (!is_linked(node)) {
    catch_up_.disconnected(node);
  }
  return next;
}

// Parts of a message count as signs of life, because an entry of 64 MiB on a slow link takes longer
// than the peer timeout.
void Replicator::heard(PeerHeard input, Now now) {
  if (const auto it = links_.find(input.connection); it != links_.end()) {
    it->second.last_heard_us = now.monotonic_us;
  }
}

void Replicator::drop_silent(Now now) {
  for (auto it = links_.begin(); it != links_.end();) {
    const Link& link = it->second;
    const std::string silence = this->silence(link, now);
    if (silence.empty()) {
      ++it;
      continue;
    }
    if (link.greeted) {
      event(Severity::warning, link.name + " has " + silence + ": reconnecting");
    } else {
      note_join_problem(link.dialed, "it has " + silence + "; " + is_no_peer_port);
    }
    note_dial_problem(link, "it has " + silence);
    closes_.push_back({link.connection});
    it = lose(it);
  }
}

// Says why the link counts as dead, or returns an empty string. If a peer acknowledges nothing
// while more entries wait for credit, the bytes in flight are lost. A new connection then starts
// from the V of the peer. Each MiB in flight adds a second to the timeout, because large entries
// take time.
std::string Replicator::silence(const Link& link, Now now) {
  const auto over = [&](std::uint64_t since_us, std::uint64_t timeout_us) {
    const bool over = now.monotonic_us >= since_us + timeout_us;
    look_again(over ? UINT64_MAX : since_us + timeout_us);
    return over;
  };
  const std::uint64_t timeout_us = static_cast<std::uint64_t>(config_.peer_timeout.count()) * 1000;
  if (over(link.last_heard_us, timeout_us)) {
    return "been silent for " + std::to_string(timeout_us / 1000) + " ms";
  }
  const std::uint64_t send_timeout_us = timeout_us + link.under_way();
  if (link.blocked_since_us > 0 && over(link.blocked_since_us, send_timeout_us)) {
    return "not acknowledged " + std::to_string(link.under_way()) + " bytes for " +
           std::to_string(send_timeout_us / 1000) + " ms";
  }
  return {};
}

// Closes links to forgotten nodes. Another member may have forgotten a node that is still connected
// to this one.
void Replicator::drop_left(Now now) {
  for (auto next = links_.begin(); next != links_.end();) {
    Link& link = (next++)->second;
    if (link.greeted && members_.has_left(link.node)) {
      end(link, wire::Goodbye::Reason::ended, "it was forgotten (kvctl forget)", now);
    }
  }
}

void Replicator::dial_missing(Now now) {
  if (!fence_.empty()) {
    return;
  }
  std::set<std::string> wanted;
  for (const wire::Member& member : members_.all()) {
    if (member.node == node_ || member.state != wire::MemberState::active || is_cut(member.node)) {
      continue;
    }
    // True if the member is connected, or a node with the same address. A node that replaces a
    // member often has its address.
    const bool reached =
        is_linked(member.node) ||
        std::ranges::any_of(members_.all(), [&](const wire::Member& other) {
          return other.peer_address == member.peer_address && is_linked(other.node);
        });
    if (!reached) {
      wanted.insert(member.peer_address);
    }
  }
  // A --join address is dialled until it has led to a member. If that member has left and this node
  // knows no other one, the address is dialled again, because a new node may be there.
  const bool is_alone =
      links().empty() && std::ranges::none_of(members_.all(), [&](const wire::Member& m) {
        return m.node != node_ && m.state == wire::MemberState::active;
      });
  for (const std::string& address : config_.join) {
    if (address == config_.peer_address) {
      note_join_to_itself(address);
    }
    const bool known = std::ranges::any_of(members_.all(), [&](const wire::Member& m) {
      return m.peer_address == address && (m.state == wire::MemberState::active || !is_alone);
    });
    const bool linked =
        std::ranges::any_of(links_, [&](const auto& l) { return l.second.dialed == address; });
    const bool may_be_other_half = !group_.shard().departed().empty();
    if (!known && !linked && !cut_all_ && !may_be_other_half) {
      wanted.insert(address);
    }
  }
  for (const std::string& address : wanted) {
    if (address.empty() || own_addresses_.contains(address)) {
      continue;
    }
    const bool under_way =
        std::ranges::any_of(links_, [&](const auto& l) { return l.second.dialed == address; });
    DialState& state = dials_[address];
    if (state.dial != 0 || under_way) {
      continue;
    }
    if (now.monotonic_us < state.next_us) {
      look_again(state.next_us);
      continue;
    }
    state.dial = ++last_dial_;
    new_dials_.push_back({state.dial, address});
  }
}

void Replicator::stop(Now now) {
  stopping_ = true;
  for (auto& [connection, link] : links_) {  // writes that waited for more of them
    if (link.greeted && !recent_own_.empty()) {
      push(link, recent_own_.back().last, now);
    }
  }
  while (!links_.empty()) {
    end(links_.begin()->second, wire::Goodbye::Reason::shutting_down, config_.name + " is stopping",
        now);
  }
}

void Replicator::cut(const std::vector<std::uint64_t>& nodes) {
  look_around_us_ = 0;
  cut_all_ = cut_all_ || nodes.empty();
  cut_.insert(nodes.begin(), nodes.end());
  for (auto it = links_.begin(); it != links_.end();) {
    if (it->second.greeted ? is_cut(it->second.node) : cut_all_) {
      closes_.push_back({it->first});
      it = lose(it);
    } else {
      ++it;
    }
  }
  wants_tick_ = true;
}

void Replicator::heal(const std::vector<std::uint64_t>& nodes) {
  look_around_us_ = 0;
  if (std::exchange(cut_all_, false) && !nodes.empty()) {  // all other nodes stay cut
    for (const wire::Member& member : members_.all()) {
      if (member.node != node_) {
        cut_.insert(member.node);
      }
    }
  }
  if (nodes.empty()) {
    cut_.clear();
  }
  for (const std::uint64_t node : nodes) {
    cut_.erase(node);
  }
  for (auto& [address, state] : dials_) {
    state.next_us = 0;
    state.failures = 0;
  }
  wants_tick_ = true;
}

}  // namespace starling::replica
