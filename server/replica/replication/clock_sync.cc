#include "server/replica/replication/clock_sync.h"

#include <algorithm>

#include "crdt/mutants.h"

namespace starling::replica {

ClockSync::ClockSync(Group& group, const OwnStatus& own, const LinkTable& links,
                     const Members& members)
    : group_(group), own_(own), links_(links), members_(members) {}

void ClockSync::note_clocks(Link& link, Clocks heard, Now now) {
  DeadlineClocks& clocks = group_.deadline_clocks();
  const auto note = [&](PeerClock& clock, std::uint64_t clock_ms) {
    clock.heard(clocks.ahead_ms(std::min(clock_ms, DeadlineClocks::latest_ms), now),
                mutant("late_heartbeat_sets_clock") ? 0 : heard.delay_us, now.monotonic_us);
    return clock.ahead_ms();
  };
  link.timing.clock_skew_ms =
      note(link.timing.wall_clock, heard.wall_ms) - clocks.ahead_ms(now.unix_ms, now);
  update_cluster_time(now);
  const auto deadline_ms = static_cast<std::uint64_t>(
      clocks.now_ms(now) + note(link.timing.deadline_clock, heard.deadline_ms));
  clocks.heard(link.origin, deadline_ms, now);
  // The other clocks have run on while the message was late.
  for (wire::ProcessClock& other : heard.others) {
    other.clock_ms += deadline_ms - std::min(heard.deadline_ms, deadline_ms);
  }
  clocks.merge_reported(heard.others, now);
  heard_clocks_.insert(link.node);
}

// The member stamps whatever it writes after this heartbeat with a later time.
void ClockSync::note_horizon(const Link& link, Hlc hlc, Now now) {
  if (members_.find(link.node) == nullptr) {
    return;
  }
  // A new process must write above every horizon that a reader has got, even if its wall clock is
  // behind. All of them lie below the timestamp in a member's first heartbeat.
  if (!horizons_.contains(link.node) && !mutant("start_below_horizon")) {
    group_.clock().restore(hlc, group_.stamp_ms(now));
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

// The wall clock of the cluster is the lower median of all wall clocks that this node can see, its
// own included. So one wrong clock does not change it. Of two clocks that differ, the earlier one
// counts, because writes with a clock that is ahead win conflicts.
// Example: the clocks of a, b and c show 12:00, 11:59 and 12:00. All three nodes stamp with 12:00.
void ClockSync::update_cluster_time(Now now) {
  DeadlineClocks& clocks = group_.deadline_clocks();
  const std::int64_t own_ms = clocks.ahead_ms(now.unix_ms, now);
  // Messages that have waited for a frozen node look like those of a slow clock, until a round trip
  // is known. A node that has just started has no better time.
  const auto may_be_late = [&](const Link& link) {
    return link.timing.wall_clock.ahead_ms() < own_ms - max_clock_adoption.count() &&
           !link.timing.round_trip.min_us() && !heard_clocks_.empty() &&
           !mutant("late_hello_sets_clock");
  };
  SmallVector<std::int64_t, 8> ahead_ms;
  for (const auto& [connection, link] : links_) {
    // A peer has one vote, also while it has two links.
    if (link.greeted && (links_.to(link.node) == &link || mutant("clock_counts_twice")) &&
        !may_be_late(link)) {
      ahead_ms.push_back(link.timing.wall_clock.ahead_ms());
    }
  }
  if (ahead_ms.empty()) {
    if (!has_heard_a_member()) {  // otherwise the last agreed time continues
      const std::int64_t believed_ms = std::max<std::int64_t>(clocks.wall_ahead_ms(), 0);
      const std::int64_t agreed_ms = is_credible(own_ms - believed_ms, now) ? own_ms : believed_ms;
      clocks.agree(agreed_ms, 0, own_ms - agreed_ms);
    }
    return;
  }
  ahead_ms.push_back(own_ms);
  std::ranges::sort(ahead_ms);
  const std::int64_t lower_median = ahead_ms[(ahead_ms.size() - 1) / 2];
  const std::int64_t upper_median = ahead_ms[ahead_ms.size() / 2];
  clocks.agree(lower_median, ahead_ms.back() - ahead_ms.front(), upper_median - lower_median);
}

bool ClockSync::has_heard_a_member() const {
  return std::ranges::any_of(heard_clocks_, [&](std::uint64_t node) {
    const wire::Member* const member = members_.find(node);
    return member != nullptr &&
           (member->state != wire::MemberState::left || mutant("forgotten_clock_counts"));
  });
}

// True once every member was heard, because any of them may be the only one that knows a clock.
// After ten seconds the node stops waiting for them.
bool ClockSync::knows_clocks(Now now) const {
  constexpr std::uint64_t startup_timeout_us = 10 * second_us;
  const bool just_begun = own_.first_tick_us == UINT64_MAX ||
                          now.monotonic_us < own_.first_tick_us + startup_timeout_us;
  const auto is_heard = [&](const wire::Member& member) {
    return member.node == own_.node || member.state == wire::MemberState::left ||
           heard_clocks_.contains(member.node);
  };
  return !just_begun || std::ranges::all_of(members_.all(), is_heard);
}

// All later entries of this node have a greater timestamp. Before the node has heard the clocks of
// others, its own clock may be wrong, and the promise would keep it so.
Hlc ClockSync::promised_time(Now now) {
  if (const auto* open = group_.open_writes().oldest();
      open != nullptr && !mutant("horizon_passes_script")) {
    return open->promised;
  }
  const auto is_other = [&](const wire::Member& member) {
    return member.node != own_.node && member.state != wire::MemberState::left;
  };
  const bool is_alone = links_.empty() && std::ranges::none_of(members_.all(), is_other);
  return is_alone || (!heard_clocks_.empty() && knows_clocks(now))
             ? group_.clock().tick(group_.stamp_ms(now))
             : group_.clock().last();
}

Hlc ClockSync::horizon(Now now) {
  Hlc lowest = promised_time(now);
  for (const wire::Member& member : members_.all()) {
    if (member.node == own_.node || member.state != wire::MemberState::active) {
      continue;
    }
    const auto known = horizons_.find(member.node);
    if (known == horizons_.end()) {
      return 0;
    }
    const Horizon& horizon = known->second;
    lowest = std::min(lowest, horizon.needs.leq(group_.applied()) ? horizon.next : horizon.reached);
  }
  return lowest;
}

// Without another member to compare with, a wall clock that jumps more than an hour ahead while
// this process runs is not believed. The exception is a clock that was not set before, and so
// showed a time before 2025.
bool ClockSync::is_credible(std::int64_t ahead_ms, Now now) const {
  constexpr std::int64_t far_ms = 3'600'000;
  return ahead_ms < far_ms ||
         group_.deadline_clocks().now_ms(now) < static_cast<std::int64_t>(first_plausible_ms);
}

}  // namespace starling::replica
