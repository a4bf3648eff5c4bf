// Measures the round trip to a peer with the heartbeats of one connection (R6.1).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "wire/messages.h"

namespace starling::replica {

// Each heartbeat echoes the time of the latest one from the other side, as TCP timestamps do.
// Heartbeats wait behind entries and rows, so a round trip includes the queues of both directions.
// Example: a sends at 1,000 ms. b holds that for 30 ms, until its own heartbeat is due. The echo
// reaches a at 1,110 ms, so the round trip is 80 ms.
// All times are monotonic. Older versions send no echo.
class RoundTrip {
 public:
  [[nodiscard]] wire::Echo echo(std::uint64_t now_us) const {
    return {.sent_us = std::max<std::uint64_t>(now_us, 1),
            .heard_us = peer_sent_us_.value_or(0),
            .held_us = now_us - arrived_us_};
  }
  // Returns the round trip of this heartbeat, if it has an echo.
  std::optional<std::uint64_t> heard(const wire::Echo& echo, std::uint64_t now_us) {
    peer_sent_us_ = echo.sent_us;
    arrived_us_ = now_us;
    if (echo.heard_us == 0 || echo.heard_us > now_us) {
      return std::nullopt;
    }
    echoed_us_ = std::max(echoed_us_, echo.heard_us);
    const std::uint64_t passed_us = now_us - echo.heard_us;
    return samples_us_[count_++ % samples_us_.size()] =
               passed_us - std::min(echo.held_us, passed_us);
  }

  // The least of the latest samples, because a queue or a busy peer can only lengthen one.
  [[nodiscard]] std::optional<std::uint64_t> min_us() const {
    if (count_ == 0) {
      return std::nullopt;
    }
    return *std::min_element(samples_us_.begin(),
                             samples_us_.begin() + std::min(count_, samples_us_.size()));
  }
  // True if a message that this node has sent at `sent_us`, or the answer to it, may still be on
  // the link. A connection keeps its order, so the echo of a later heartbeat proves the opposite.
  [[nodiscard]] bool is_under_way(std::uint64_t sent_us) const {
    const bool is_older_version = peer_sent_us_ == 0;
    return !is_older_version && echoed_us_ < sent_us;
  }

 private:
  std::optional<std::uint64_t> peer_sent_us_;  // of its latest heartbeat, on its clock
  std::uint64_t arrived_us_ = 0;
  std::uint64_t echoed_us_ = 0;
  std::array<std::uint64_t, 16> samples_us_{};
  std::size_t count_ = 0;
};

}  // namespace starling::replica
