#include "server/replica/strong/leader_placement.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

constexpr unsigned min_better_windows = 3;
constexpr double min_gain_share = 0.2;
constexpr double min_gain_us = 5000;

bool is_clear_gain(double own_us, double other_us) {
  const double gain_us = own_us - other_us;
  return gain_us >= (mutant("leader_moves_for_small_share") ? 0 : min_gain_share * own_us) &&
         gain_us >= (mutant("leader_moves_for_short_time") ? 0 : min_gain_us);
}

}  // namespace

void LeaderPlacement::note_round_trips(std::uint64_t voter, const strong::RoundTrips& round_trips) {
  auto& known = round_trips_us_[voter];
  known = {{voter, 0}};
  for (const auto& [node, us] : round_trips.members) {
    known.emplace(node, us);
  }
}

// The tenure is counted from the last moment at which this node was a follower. So it holds after
// every change of the leader, but a leader may move soon after an operator has enabled this.
std::optional<std::uint64_t> LeaderPlacement::choose(const Situation& situation, Now now) {
  if (!situation.is_enabled || !situation.leads) {
    const bool must_stay = situation.is_enabled && !mutant("leader_moves_again_at_once");
    stays_until_us_ = must_stay ? now.monotonic_us + min_tenure_us : 0;
    better_windows_.clear();
    begin_window(now);
    return std::nullopt;
  }
  if (now.monotonic_us < window_end_us_) {
    return std::nullopt;
  }
  const auto best = best_candidate(situation);
  begin_window(now);
  if (!best || now.monotonic_us < stays_until_us_) {
    return std::nullopt;
  }
  stays_until_us_ = now.monotonic_us + min_tenure_us;  // a handover that fails delays calls, too
  return best;
}

std::optional<std::uint64_t> LeaderPlacement::best_candidate(const Situation& situation) {
  auto earlier = std::exchange(better_windows_, {});
  const auto own_us = cost_us(self_, situation.voters);
  std::optional<std::uint64_t> best;
  double best_us = 0;
  for (const std::uint64_t voter : situation.candidates) {
    const auto us = cost_us(voter, situation.voters);
    if (!own_us || !us || !is_clear_gain(*own_us, *us)) {
      continue;
    }
    const unsigned windows = better_windows_[voter] = earlier[voter] + 1;
    if ((windows >= min_better_windows || mutant("leader_follows_burst")) &&
        (!best || *us < best_us)) {
      best = voter;
      best_us = *us;
    }
  }
  return best;
}

std::optional<double> LeaderPlacement::cost_us(std::uint64_t voter,
                                               std::span<const std::uint64_t> voters) const {
  const auto report = round_trips_us_.find(voter);
  if (report == round_trips_us_.end() || calls_.empty()) {
    return std::nullopt;
  }
  const auto& to_member_us = report->second;
  double total_us = 0;
  double total_calls = 0;
  for (const auto& [caller, calls] : calls_) {
    if (!to_member_us.contains(caller)) {
      return std::nullopt;
    }
    total_us += static_cast<double>(calls) * static_cast<double>(to_member_us.at(caller));
    total_calls += static_cast<double>(calls);
  }
  std::vector<std::uint64_t> to_voters_us;
  for (const std::uint64_t other : voters) {
    if (to_member_us.contains(other)) {
      to_voters_us.push_back(to_member_us.at(other));
    }
  }
  if (2 * to_voters_us.size() <= voters.size()) {
    return std::nullopt;
  }
  std::ranges::sort(to_voters_us);
  return total_us / total_calls + static_cast<double>(to_voters_us[voters.size() / 2]);
}

void LeaderPlacement::begin_window(Now now) {
  calls_.clear();
  round_trips_us_.clear();
  window_end_us_ = now.monotonic_us + window_us;
}

}  // namespace starling::replica
