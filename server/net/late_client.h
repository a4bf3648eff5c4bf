// A client of a door, as the load shedder of the door sees it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "server/net/connection.h"
#include "server/resp/load_shedder.h"

namespace starling::net {

// A client that has sent more before it gets its replies did not wait for them. But the node reads
// a long pipeline in parts, and the unread parts look the same. So a client that has stopped after
// a long pipeline may send twice as much before it counts as one that does not wait.
class LateClient {
 public:
  // Only the Redis door calls this. Native clients send fewer requests when they are refused.
  void received(std::size_t bytes) { pipeline_bytes_ += bytes; }

  // Call it before the client can read its replies. `since_us`: the first of the answered requests
  // may have arrived then (0: unknown). `has_input`: some received bytes are not answered yet.
  void answered(resp::LoadShedder& shedder, const Connection& connection, std::uint64_t since_us,
                std::uint64_t now_us, bool has_input = false) {
    if (since_us == 0) {
      return;
    }
    const std::uint64_t waited_us = now_us - std::min(now_us, since_us);
    const bool has_unread = shedder.asks_for_more(waited_us) && connection.has_unread();
    shedder.answered(client_, waited_us, has_unread && pipeline_bytes_ >= allowed_bytes_);
    if (!has_unread && !has_input) {
      end_pipeline(shedder.is_on());
    }
  }

 private:
  // While the node refuses requests, it also catches up with clients that do not wait. So they
  // earn no allowance then.
  void end_pipeline(bool refuses) {
    constexpr std::size_t long_bytes = 16 << 10;
    const std::size_t bytes = std::exchange(pipeline_bytes_, 0);
    allowed_bytes_ = allowed_bytes_ * 7 / 8;
    if (bytes >= long_bytes && !refuses) {
      allowed_bytes_ = std::max(allowed_bytes_, 2 * bytes);
    }
  }

  resp::LoadShedder::Client client_;
  std::size_t pipeline_bytes_ = 0;  // since the client last had all its replies
  std::size_t allowed_bytes_ = 0;
};

}  // namespace starling::net
