// A client of a door, as the load shedder of the door sees it.
#pragma once

#include <algorithm>
#include <cstdint>

#include "server/net/connection.h"
#include "server/resp/load_shedder.h"

namespace starling::net {

class LateClient {
 public:
  // Call it before the client can read its replies. A client that has sent more by now did not wait
  // for them. `since_us`: the first of the answered requests may have arrived then (0: unknown).
  void answered(resp::LoadShedder& shedder, const Connection& connection, std::uint64_t since_us,
                std::uint64_t now_us) {
    if (since_us == 0) {
      return;
    }
    const std::uint64_t waited_us = now_us - std::min(now_us, since_us);
    const bool has_sent_more = shedder.asks_for_more(waited_us) && connection.has_unread();
    shedder.answered(client_, waited_us, has_sent_more);
  }

 private:
  resp::LoadShedder::Client client_;
};

}  // namespace starling::net
