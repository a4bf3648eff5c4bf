// Chooses the voter at which the leader would answer the callers soonest (R10.12).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "server/raft/messages.h"
#include "server/replica/base/clock.h"

namespace starling::replica {

// The cost of a voter is the mean latency that calls would have under it: the round trip from the
// caller, plus its own round trip to a majority. The leader compares the costs after each window.
// Example: a and b are 70 ms apart, and b is 80 ms from c. If all calls come from c, the leader b
// costs 80 + 70 ms, and c costs 0 + 80 ms.
// Runs on: main thread.
class LeaderPlacement {
 public:
  static constexpr std::uint64_t window_us = 10 * second_us;
  static constexpr std::uint64_t min_tenure_us = 300 * second_us;

  explicit LeaderPlacement(std::uint64_t self) : self_(self) {}

  void note_call(std::uint64_t caller) { ++calls_[caller]; }
  void note_round_trips(std::uint64_t voter, const strong::RoundTrips& round_trips);

  struct Situation {
    bool is_enabled = false;
    bool leads = false;
    std::span<const std::uint64_t> voters;
    std::span<const std::uint64_t> candidates;  // the other voters that could lead now
  };
  // Call it several times in each window. Returns the voter that should take over.
  [[nodiscard]] std::optional<std::uint64_t> choose(const Situation& situation, Now now);

 private:
  [[nodiscard]] std::optional<std::uint64_t> best_candidate(const Situation& situation);
  // nullopt if the voter does not reach every caller and a majority, or has not reported.
  [[nodiscard]] std::optional<double> cost_us(std::uint64_t voter,
                                              std::span<const std::uint64_t> voters) const;
  void begin_window(Now now);

  std::uint64_t self_;
  std::map<std::uint64_t, std::uint64_t> calls_;  // in this window, by member
  // In this window, by voter and member.
  std::map<std::uint64_t, std::map<std::uint64_t, std::uint64_t>> round_trips_us_;
  std::map<std::uint64_t, unsigned> better_windows_;  // in a row, by voter
  std::uint64_t window_end_us_ = 0;
  std::uint64_t stays_until_us_ = 0;
};

}  // namespace starling::replica
