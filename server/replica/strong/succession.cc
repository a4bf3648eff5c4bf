#include "server/replica/strong/succession.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t slow_sync_us = second_us;
constexpr std::uint64_t slow_commit_us = 4 * second_us;
// Longer than two elections.
constexpr std::uint64_t slow_election_us = 3 * second_us;
constexpr std::uint64_t ineligible_after_us = second_us;
// Leaves time for three attempts to hand over.
constexpr std::uint64_t silent_after_us = 3 * second_us;
// Five heartbeats.
constexpr std::uint64_t ineligible_ttl_us = 500'000;

}  // namespace

std::uint64_t Succession::Wait::overdue_us(std::uint64_t awaited, std::uint64_t normal_us,
                                           Now now) {
  if (std::exchange(number, awaited) != awaited || awaited == 0) {
    since_us = now.monotonic_us;
  }
  return now.monotonic_us - std::min(now.monotonic_us, since_us + normal_us);
}

void Succession::update(const Progress& progress, std::vector<std::uint64_t> connected,
                        std::size_t voters, Now now) {
  std::erase_if(ineligible_us_, [&](const auto& one) {
    return now.monotonic_us >= one.second + ineligible_ttl_us;
  });
  successors_ = std::move(connected);
  std::erase_if(successors_, [&](std::uint64_t voter) { return ineligible_us_.contains(voter); });

  const std::uint64_t stuck_us = std::max(
      {stall_.overdue_us(progress.is_stalled && !mutant("stalled_leader_stays") ? 1 : 0, 0, now),
       sync_.overdue_us(mutant("hung_sync_ignored") ? 0 : progress.awaited_sync, slow_sync_us, now),
       commit_.overdue_us(progress.awaited_dot, slow_commit_us, now)});
  is_eligible_ = stuck_us < ineligible_after_us;
  const bool is_last_resort =
      election_.overdue_us(progress.knows_leader ? 0 : 1, slow_election_us, now) > 0;
  campaigns_ = is_eligible_ || is_last_resort || mutant("ineligible_voter_campaigns");
  sends_heartbeats_ = stuck_us < silent_after_us || 2 * successors_.size() <= voters ||
                      mutant("stuck_leader_sends_heartbeats");
}

bool Succession::may_send(const strong::RaftMessage& message) const {
  if (std::holds_alternative<strong::VoteRequest>(message.body)) {
    return campaigns_;
  }
  return sends_heartbeats_ || (!std::holds_alternative<strong::Append>(message.body) &&
                               !std::holds_alternative<strong::RaftSnapshot>(message.body));
}

bool Succession::may_receive(const strong::RaftMessage& message) const {
  return campaigns_ || !std::holds_alternative<strong::Handover>(message.body);
}

}  // namespace starling::replica
