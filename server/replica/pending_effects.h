// The effects that the parts of a replica gather during a tick.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/base/clock.h"
#include "server/replica/effects.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Replies and events wait here until the record of the tick is written (R2.2). A part also requests
// the next tick here.
// Runs on: main thread.
class PendingEffects {
 public:
  explicit PendingEffects(const Group& group) : group_(group) {}

  // -- for the parts --
  // `request`: the number that the client gave to its request.
  void reply(RequestId id, std::uint64_t request, std::vector<wire::Result> results,
             bool repeated = false);
  void reply(const ClientRequest& request, wire::Result result);
  void refuse(const ClientRequest& request, wire::Error error);
  void fetch(RowFetch fetch) { fetches_.push_back(std::move(fetch)); }
  void report(Severity severity, std::string text) {
    events_.push_back({severity, std::move(text)});
  }
  // Requests a sync of the log before anything of this tick leaves the node.
  void sync_first() { sync_first_ = true; }
  // Requests the next tick at once, or at this monotonic time at the latest.
  void want_tick() { wants_tick_ = true; }
  void wake_at(std::uint64_t at_us) { wake_at_us_ = std::min(wake_at_us_, at_us); }

  // -- for the tick --
  [[nodiscard]] bool wants_tick() const { return wants_tick_; }
  [[nodiscard]] bool has_replies() const { return !replies_.empty(); }
  [[nodiscard]] std::size_t reply_bytes() const { return reply_bytes_; }
  [[nodiscard]] std::uint64_t wake_at_us() const { return wake_at_us_; }
  // Call this at the beginning of `end_tick`. Later requests are for the next tick.
  void reset_wake(Now now) {
    wants_tick_ = false;
    wake_at_us_ = now.monotonic_us + 1'000'000;
  }
  // Call this after all parts have done their work for the tick. Puts the events of this object
  // before those that are already in `effects`.
  void move_to(Effects& effects);

 private:
  const Group& group_;
  std::vector<Reply> replies_;
  std::size_t reply_bytes_ = 0;
  std::vector<RowFetch> fetches_;
  std::vector<Event> events_;
  bool sync_first_ = false;
  bool wants_tick_ = true;
  std::uint64_t wake_at_us_ = 0;
};

}  // namespace starling::replica
