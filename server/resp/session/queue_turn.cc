#include "server/resp/session/queue_turn.h"

#include <algorithm>

namespace starling::resp {
namespace {

// The active node keeps its turn for `hold_us` after a take, and the first slot begins after
// `standstill_us`, each plus a round trip. The difference leaves time for its last take to arrive.
constexpr std::uint64_t hold_us = 25'000;
constexpr std::uint64_t standstill_us = 40'000;
// All slots of a round, without round trips.
constexpr std::uint64_t round_us = 45'000;
// Version 0.2.0 leaves some elements to other nodes for this long, although it has waiting clients.
constexpr std::uint64_t pause_of_older_version_us = 60'000;
// However long the round trips are.
constexpr std::uint64_t longest_wait_us = 1'000'000;

bool still_counts(std::optional<std::uint64_t> time_us, std::uint64_t now_us) {
  return time_us && now_us < *time_us + QueueTurn::remembered_us;
}

}  // namespace

std::uint64_t QueueTurn::plan(const Request& request, std::uint64_t now_us) {
  if (planned_us_) {
    return *planned_us_;
  }
  const bool is_contended = still_counts(elsewhere_us_, now_us);
  const bool is_in_use = is_contended || still_counts(here_us_, now_us);
  const std::uint64_t last_us = std::max(here_us_, elsewhere_us_).value_or(0);
  // Without an active node, that of the writer goes first. Nobody waits for an element that has
  // outlasted a whole round.
  const bool is_due =
      is_in_use
          ? is_active_ && (!is_contended || request.has_just_come ||
                           now_us <= last_us + hold_us + request.round_trip_us)
          : request.is_own || (!request.has_just_come &&
                               request.age_us > standstill_us + round_us +
                                                    (request.members + 1) * request.round_trip_us);
  if (is_due) {
    return now_us;
  }
  planned_us_ =
      next_slot_us(request, is_in_use && !request.has_just_come ? last_us : now_us, now_us);
  return *planned_us_;
}

std::uint64_t QueueTurn::next_slot_us(const Request& request, std::uint64_t still_since_us,
                                      std::uint64_t now_us) const {
  const std::uint64_t slot_us = round_us / request.members + request.round_trip_us;
  const std::uint64_t period_us = request.members * slot_us;
  std::uint64_t at_us =
      still_since_us + standstill_us + request.round_trip_us + request.rank * slot_us;
  if (follows_older_version_ && still_counts(elsewhere_us_, now_us)) {
    at_us += pause_of_older_version_us + request.members * request.round_trip_us;
  }
  const std::uint64_t earliest_us = now_us + slot_us / 2;  // a take may be on its way
  if (at_us < earliest_us) {
    at_us += (earliest_us - at_us + period_us - 1) / period_us * period_us;
  }
  return std::min(at_us, now_us + longest_wait_us);
}

void QueueTurn::taken_here(std::uint64_t now_us) {
  here_us_ = now_us;
  is_active_ = true;
  follows_older_version_ = false;
  planned_us_.reset();
}

// If two nodes took at the same time, both stop, and the slots decide.
void QueueTurn::taken_elsewhere(std::uint64_t now_us, bool by_older_version) {
  elsewhere_us_ = now_us;
  is_active_ = false;
  follows_older_version_ = by_older_version;
  planned_us_.reset();
}

bool QueueTurn::is_idle(std::uint64_t now_us) const {
  return !still_counts(std::max({here_us_, elsewhere_us_, planned_us_}), now_us);
}

}  // namespace starling::resp
