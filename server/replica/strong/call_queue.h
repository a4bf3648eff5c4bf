// The calls that wait at the leader: until its V covers theirs, and for a batch (R10.3).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "server/replica/strong/batches.h"

namespace starling::replica {

// The window of each Forwarder bounds the queue. Calls of one connection keep their order.
// Runs on: main thread.
class CallQueue {
 public:
  struct Queued {
    Caller caller;
    std::uint64_t node = 0;
    strong::Call call;
    std::uint64_t until_us = 0;
  };

  CallQueue(const Group& group, Batches& batches, const StrongLinks& links)
      : group_(group), batches_(batches), links_(links) {}

  void receive(ConnectionId from, const Origin& sender, strong::Call call, Now now);
  // Returns the calls that this node cannot run to their callers. `own`: set while it leads.
  void update(const std::optional<strong::Leadership>& own, Now now);

  // The calls that may run.
  [[nodiscard]] std::deque<Queued>& of_redis() { return redis_; }
  [[nodiscard]] std::deque<Queued>& of_native() { return native_; }
  // The connections of callers that have ended since the last call.
  [[nodiscard]] std::vector<ConnectionId> take_closed() { return std::exchange(closed_, {}); }

 private:
  [[nodiscard]] bool is_from_other_half(const Queued& queued) const;

  const Group& group_;
  Batches& batches_;
  const StrongLinks& links_;
  std::deque<Queued> early_;
  std::deque<Queued> redis_;
  std::deque<Queued> native_;
  std::map<ConnectionId, std::uint64_t> last_numbers_;
  std::vector<ConnectionId> closed_;
};

}  // namespace starling::replica
