#include "server/replica/replication/catch_up.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/clock.h"

namespace starling::replica {
namespace {

// A member reads a deadline late by the delay of the link, and its report needs as long again.
constexpr std::int64_t round_trip_ms = 500;

std::uint64_t in_us(std::chrono::microseconds duration) {
  return static_cast<std::uint64_t>(duration.count());
}

}  // namespace

std::uint64_t SendTimes::of(std::uint64_t clock_ms, std::uint64_t opened_us, std::uint64_t now_us) {
  constexpr std::uint64_t longest_ms = 86'400'000;
  const std::uint64_t before_ms = std::min(clock_ms, clock_ms_.value_or(clock_ms));
  const std::uint64_t passed_us = std::min(clock_ms - before_ms, longest_ms) * 1000;
  // The margin makes up for a first heartbeat that was late, and for a clock that has stood still.
  sent_us_ = std::min(now_us, std::max(sent_us_, opened_us) + passed_us + passed_us / 16);
  clock_ms_ = clock_ms;
  return sent_us_;
}

void CatchUp::greeted(std::uint64_t node) {
  Progress& member = members_[node];
  member.goal_us.reset();
  member.reached_sent_us.reset();
  member.has_stopped = false;
}

void CatchUp::heard(std::uint64_t node, const VersionVector& applied, ReportTime time,
                    bool takes_writes) {
  const auto known = members_.find(node);
  if (known == members_.end()) {
    return;
  }
  Progress& member = known->second;
  if (!mutant("busy_counts_as_absent")) {
    member.is_connected = true;
    member.waited_us = 0;
  }
  member.takes_writes = takes_writes;
  member.latest_sent_us = time.sent_us;
  reach(member);
  if (!member.goal_us || !member.goal.leq(applied)) {
    member.goal = applied;
    member.goal_us = time.sent_us - std::min(time.sent_us, time.open_write_us);
    member.goal_sent_us = time.sent_us;
    reach(member);
  }
}

void CatchUp::reach(Progress& member) const {
  if (member.goal_us && member.goal.leq(applied_)) {
    member.reached_us = std::max(member.reached_us, std::exchange(member.goal_us, {}));
    member.reached_sent_us = member.goal_sent_us;
    member.reached = member.goal;
  }
}

bool CatchUp::members_have(const Dot& dot) const {
  return std::ranges::all_of(members_, [&](const auto& known) {
    const Progress& member = known.second;
    return !member.is_connected || !member.takes_writes || member.reached.covers(dot);
  });
}

bool CatchUp::absent_member_lacks(const Dot& dot) const {
  return std::ranges::any_of(absent_,
                             [&](const Progress* one) { return !one->reached.covers(dot); });
}

// The time of arrival does not count, because then a member that hangs or is late would make all
// others lag.
bool CatchUp::lags(std::uint64_t node) const {
  const auto known = members_.find(node);
  if (known == members_.end()) {
    return false;
  }
  const Progress& member = known->second;
  const std::optional<std::uint64_t> reached_us =
      member.goal_us && member.goal.leq(applied_) ? member.goal_sent_us : member.reached_sent_us;
  return reached_us ? *reached_us + 2 * second_us < member.latest_sent_us
                    : member.goal_us.has_value();
}

void CatchUp::disconnected(std::uint64_t node) {
  if (const auto known = members_.find(node); known != members_.end()) {
    known->second.is_connected = false;
  }
}

void CatchUp::stopped(std::uint64_t node, const VersionVector& applied) {
  if (const auto known = members_.find(node); known != members_.end()) {
    known->second.has_stopped = applied.leq(applied_);
  }
}

bool CatchUp::is_behind(const Progress& member, std::uint64_t now_us) const {
  const std::uint64_t recent_us = 5 * in_us(config_.heartbeat_interval);
  return !member.has_stopped && (!member.reached_us || *member.reached_us + recent_us < now_us);
}

std::vector<std::uint64_t> CatchUp::update(const Members& members, bool copies_state,
                                           std::uint64_t now_us) {
  constexpr std::uint64_t long_us = 10 * second_us;
  // Ticks come once a second at least. In a longer gap the process stood still and heard nobody.
  const std::uint64_t passed_us =
      copies_state ? 0 : std::min(now_us - updated_us_.value_or(now_us), second_us);
  updated_us_ = now_us;
  std::vector<std::uint64_t> waited_long;
  delays_expiry_ = awaits_connected_member_ = false;
  expiry_lag_ms_ = 0;
  absent_.clear();
  for (const wire::Member& facts : members.all()) {
    if (facts.node == node_ || facts.state != wire::MemberState::active) {
      continue;
    }
    Progress& member = members_[facts.node];
    const bool is_absent = !member.is_connected || !member.takes_writes;
    member.absent_us = is_absent ? member.absent_us + passed_us : 0;
    if (is_absent && member.absent_us < in_us(config_.expiry_wait)) {
      absent_.push_back(&member);
    }
    const auto lag_behind_report = [&] {
      const auto age_ms = static_cast<std::int64_t>((now_us - *member.reached_us) / 1000);
      expiry_lag_ms_ = std::max(expiry_lag_ms_, age_ms + round_trip_ms);
    };
    if (!is_behind(member, now_us)) {
      member.waited_us = 0;
      if (!member.has_stopped && config_.expiry_wait.count() > 0) {
        lag_behind_report();
      }
      continue;
    }
    const bool was_short = member.waited_us < long_us;
    member.waited_us += passed_us;
    if (member.is_connected && member.reached_us) {
      lag_behind_report();
    } else if (member.is_connected || member.waited_us < in_us(config_.expiry_wait)) {
      delays_expiry_ = true;
      awaits_connected_member_ = awaits_connected_member_ || member.is_connected;
      if (was_short && member.waited_us >= long_us) {
        waited_long.push_back(facts.node);
      }
    }
  }
  return waited_long;
}

}  // namespace starling::replica
