#include "server/replica/replication/dialer.h"

#include <algorithm>
#include <utility>

namespace starling::replica {
namespace {

constexpr std::uint64_t dial_delay_us = 50'000;
constexpr std::uint64_t dial_delay_max_us = 3'000'000;

}  // namespace

std::uint64_t dial_backoff_us(std::uint64_t failures, std::uint64_t random) {
  const std::uint64_t delay =
      std::min(dial_delay_max_us, dial_delay_us << std::min<std::uint64_t>(failures, 6));
  return delay / 2 + random % delay;
}

Dialer::Dialer(const Group& group, const Config& config, const OwnStatus& own,
               const LinkTable& links, PeerOutbox& outbox, const Members& members)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      members_(members) {}

void Dialer::dial_missing(const Partition& partition, Now now) {
  std::set<std::string> wanted;
  for (const wire::Member& member : members_.all()) {
    if (member.node == own_.node || member.state != wire::MemberState::active ||
        partition.is_cut(member.node)) {
      continue;
    }
    // True if the member is connected, or a node with the same address. A node that replaces a
    // member often has its address.
    const bool reached =
        links_.has_link_to(member.node) ||
        std::ranges::any_of(members_.all(), [&](const wire::Member& other) {
          return other.peer_address == member.peer_address && links_.has_link_to(other.node);
        });
    if (!reached) {
      wanted.insert(member.peer_address);
    }
  }
  // A --join address is dialled until it has led to a member. If that member has left and this node
  // knows no other one, the address is dialled again, because a new node may be there.
  const bool is_alone =
      links_.greeted().empty() && std::ranges::none_of(members_.all(), [&](const wire::Member& m) {
        return m.node != own_.node && m.state == wire::MemberState::active;
      });
  for (const std::string& address : config_.join) {
    if (address == config_.peer_address) {
      note_join_to_itself(address);
    }
    const bool known = std::ranges::any_of(members_.all(), [&](const wire::Member& m) {
      return m.peer_address == address && (m.state == wire::MemberState::active || !is_alone);
    });
    // A host name differs from the address of its member, whose link may be inbound.
    const auto member = led_to_members_.find(address);
    const bool linked = member != led_to_members_.end() && links_.has_link_to(member->second);
    const bool may_be_other_half = !group_.shard().departed().empty();
    if (!known && !linked && !partition.is_total() && !may_be_other_half) {
      wanted.insert(address);
    }
  }
  for (const std::string& address : wanted) {
    if (address.empty() || own_addresses_.contains(address)) {
      continue;
    }
    const bool in_flight =
        std::ranges::any_of(links_, [&](const auto& l) { return l.second.dialed == address; });
    DialState& state = dials_[address];
    if (state.dial != 0 || in_flight) {
      continue;
    }
    if (now.monotonic_us < state.next_us) {
      outbox_.check_at(state.next_us);
      continue;
    }
    state.dial = ++last_dial_;
    outbox_.dial({state.dial, address});
  }
}

std::string Dialer::finish_dial(const PeerConnected& input) {
  std::string dialed;
  for (auto& [address, state] : dials_) {
    if (input.dial && state.dial == *input.dial) {
      state.dial = 0;
      dialed = address;
    }
  }
  return dialed;
}

void Dialer::dial_failed(const DialFailed& input, Now now) {
  outbox_.check_now();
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

// A connection that lasted less than a second counts as a failed attempt.
void Dialer::dial_later(const Link& link, Now now) {
  if (!link.dialed.empty()) {
    DialState& dial = dials_[link.dialed];
    dial.failures = now.monotonic_us > link.timing.opened_us + second_us ? 0 : dial.failures + 1;
    dial.failed_us = link.greeted ? dial.failed_us : now.monotonic_us;
    dial.next_us = now.monotonic_us + dial_backoff_us(dial.failures, random());
  }
}

// Uses the longest delay after a refusal by either side, because the next attempt will be refused
// as well.
void Dialer::back_off_fully(const std::string& dialed, Now now) {
  if (!dialed.empty()) {
    DialState& dial = dials_[dialed];
    dial.failures = 6;
    dial.next_us = now.monotonic_us + dial_delay_max_us;
  }
}

void Dialer::reset_backoff() {
  for (auto& [address, state] : dials_) {
    state.next_us = 0;
    state.failures = 0;
  }
}

// Replaces the error of an earlier attempt to reach the node of this link.
void Dialer::note_dial_problem(const Link& link, std::string why) {
  const wire::Member* const member = link.greeted ? members_.find(link.node) : nullptr;
  const std::string& address = member != nullptr ? member->peer_address : link.dialed;
  if (!address.empty()) {
    dials_[address].why = std::move(why);
  }
}

void Dialer::note_join_problem(const std::string& address, const std::string& why, bool is_logged) {
  const bool is_known =  // a member that is away now
      led_to_members_.contains(address) ||
      std::ranges::any_of(members_.all(), [&](const wire::Member& member) {
        return member.node != own_.node && member.peer_address == address;
      });
  if (is_known || std::ranges::find(config_.join, address) == config_.join.end()) {
    return;
  }
  if (std::string& known = join_problems_[address]; known != why) {
    known = why;
    if (!is_logged) {
      outbox_.report(Severity::warning, "--join " + address + " has led to no member yet: " + why);
    }
  }
}

void Dialer::note_own_address(const std::string& address) {
  own_addresses_.insert(address);
  note_join_to_itself(address);
}

void Dialer::note_reached_member(const std::string& address, std::uint64_t node) {
  join_problems_.erase(address);
  led_to_members_[address] = node;
}

bool Dialer::has_failed_to_reach(const wire::Member& member, std::uint64_t since_us) const {
  const auto dial = dials_.find(member.peer_address);
  return dial != dials_.end() && dial->second.failed_us >= std::max<std::uint64_t>(since_us, 1);
}

bool Dialer::has_first_attempt() const {
  const auto is_first_attempt = [&](const auto& dial) {
    const DialState& state = dial.second;
    return state.failures == 0 &&
           (state.dial != 0 || std::ranges::any_of(links_, [&](const auto& one) {
              return !one.second.greeted && one.second.dialed == dial.first;
            }));
  };
  return std::ranges::any_of(dials_, is_first_attempt);
}

std::string Dialer::dial_problem(const std::string& address) const {
  const auto dial = dials_.find(address);
  return dial == dials_.end() ? "" : dial->second.why;
}

std::string Dialer::join_problems() const {
  std::string text;
  for (const auto& [address, why] : join_problems_) {
    text += (text.empty() ? "" : "; ") + address + ": " + why;
  }
  return text;
}

// All nodes have the same list, so the own address among others is no mistake.
void Dialer::note_join_to_itself(const std::string& address) {
  if (config_.join.size() == 1) {
    note_join_problem(address,
                      "that is this node itself; name another member. A new cluster begins with a "
                      "node that has an empty directory and no --join");
  }
}

std::uint64_t Dialer::random() { return random_state_ = splitmix64(random_state_); }

}  // namespace starling::replica
