// A client's requests for strong keys: they go to the leader, and its replies come back (R10.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "server/resp/protocol/arguments.h"
#include "server/resp/session/waiters.h"
#include "server/resp/table/registry.h"

namespace starling::resp {

// A request first runs here like any other. If it meets a strong key, that run is discarded, and
// the client blocks until the leader has answered. Further strong commands of its pipeline go
// along, and take their replies when their turn comes. Statistics, MONITOR and the slow log get
// each command here.
// Runs on: main thread.
class Forwarding {
 public:
  explicit Forwarding(Session& session);
  ~Forwarding();

  // The current request has met a strong key. Call `advance` next.
  void demand();
  [[nodiscard]] bool is_active() const { return exchange_ != nullptr; }
  // Sends, blocks or answers the current request. False if it has to run here after all.
  [[nodiscard]] bool advance(const Command& command, Args args);

  // CLIENT UNBLOCK. False if the client does not wait for an element at the leader.
  bool interrupt(Waiters::End how);
  // Ends the client's waits and watches at the leader.
  void close();

 private:
  struct Exchange;

  void send(const Command& command, Args args);
  [[nodiscard]] bool deliver(const Command& command, Args args);
  void end_exchange();

  static constexpr std::size_t min_ahead = 16;
  Session& session_;
  std::unique_ptr<Exchange> exchange_;
  std::size_t max_ahead_ = min_ahead;  // follows the number that the leader has answered at once
  bool has_watched_ = false;
};

}  // namespace starling::resp
