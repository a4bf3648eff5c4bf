// Nodes whose clients wait for one queue take turns (decision 0021).
#pragma once

#include <cstdint>
#include <optional>

namespace starling::resp {

// Decides when this node may take the first element of a list, a sorted set or a consumer group.
// It never decides which element is taken, so it cannot change their order.
//
// The node that took last is the active one, and goes on at once. When the queue has stood still
// for a while, the nodes get time slots by their rank, round after round. The first node that has a
// waiting client in its slot becomes the active one. All times are monotonic.
// Runs on: main thread.
class QueueTurn {
 public:
  // A take counts for this long.
  static constexpr std::uint64_t remembered_us = 10'000'000;

  struct Request {
    std::uint64_t rank = 0;     // of this node among the members
    std::uint64_t members = 1;  // that are connected, with this node
    std::uint64_t round_trip_us = 0;
    bool has_just_come = false;  // the client was waiting before the element came
    bool is_own = false;         // a client of this node wrote the element
    std::uint64_t age_us = 0;    // of the element
  };

  // The time from which this node may take the element. It holds until one of the next three calls.
  [[nodiscard]] std::uint64_t plan(const Request& request, std::uint64_t now_us);
  void taken_here(std::uint64_t now_us);
  void taken_elsewhere(std::uint64_t now_us, bool by_older_version);
  void found_empty() { planned_us_.reset(); }

  [[nodiscard]] bool was_taken_elsewhere_after(std::uint64_t time_us) const {
    return elsewhere_us_ > time_us;
  }
  // True if nothing has happened lately that still counts.
  [[nodiscard]] bool is_idle(std::uint64_t now_us) const;

 private:
  [[nodiscard]] std::uint64_t next_slot_us(const Request& request, std::uint64_t still_since_us,
                                           std::uint64_t now_us) const;

  std::optional<std::uint64_t> here_us_;       // the last take of this node
  std::optional<std::uint64_t> elsewhere_us_;  // when it last heard of one of another node
  std::optional<std::uint64_t> planned_us_;
  bool is_active_ = false;
  bool follows_older_version_ = false;
};

}  // namespace starling::resp
