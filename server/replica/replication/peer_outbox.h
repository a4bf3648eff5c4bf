// The effects of replication that wait for the end of the tick.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/replication/peer_effects.h"

namespace starling::replica {

// The messages, dials, closes and log lines of replication since the last tick, and the times at
// which replication needs a tick.
// Invariant: a message or log line that waits here has requested a tick.
// Runs on: main thread.
class PeerOutbox {
 public:
  void send(ConnectionId to, wire::PeerMessage message) {
    effects_.sends.push_back({to, std::move(message)});
    want_tick();
  }
  void report(Severity severity, std::string text) {
    effects_.events.push_back({severity, std::move(text)});
    want_tick();
  }
  void dial(Dial dial) { effects_.dials.push_back(std::move(dial)); }
  void close(ConnectionId connection) { effects_.closes.push_back({connection}); }
  // For Channels, which appends its messages during the tick.
  [[nodiscard]] std::vector<Send>& sends() { return effects_.sends; }
  // Ends the tick, and with it the request for one.
  void move_to(PeerEffects& effects) {
    append(effects.sends, effects_.sends);
    append(effects.dials, effects_.dials);
    append(effects.closes, effects_.closes);
    append(effects.events, effects_.events);
    wants_tick_ = false;
  }

  void want_tick() { wants_tick_ = true; }
  [[nodiscard]] bool wants_tick() const { return wants_tick_; }

  // The time of the next tick that is needed even without input. `wake_at` only lowers it.
  [[nodiscard]] std::uint64_t wake_us() const { return wake_us_; }
  void set_wake(std::uint64_t at_us) { wake_us_ = at_us; }
  void wake_at(std::uint64_t at_us) { wake_us_ = std::min(wake_us_, at_us); }

  // The time of the next periodic checks of links and members. `check_at` only lowers it.
  [[nodiscard]] std::uint64_t check_us() const { return check_us_; }
  void set_check(std::uint64_t at_us) { check_us_ = at_us; }
  void check_at(std::uint64_t at_us) { check_us_ = std::min(check_us_, at_us); }
  void check_now() { check_us_ = 0; }

 private:
  template <typename T>
  static void append(std::vector<T>& to, std::vector<T>& from) {
    if (to.empty()) {
      to.swap(from);
      return;
    }
    to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
    from.clear();
  }

  PeerEffects effects_;
  bool wants_tick_ = true;
  std::uint64_t wake_us_ = 0;
  std::uint64_t check_us_ = 0;
};

}  // namespace starling::replica
