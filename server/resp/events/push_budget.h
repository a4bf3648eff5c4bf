// Bounds the memory of the messages that one tick sends to subscribers and tracking clients.
#pragma once

#include <cstddef>
#include <string_view>

#include "server/resp/backend.h"

namespace starling::resp {

class Session;

// Each receiver gets a copy of a message, and no copy leaves before the end of the tick (R2.2).
// Runs on: main thread.
class PushBudget {
 public:
  PushBudget(Backend& backend, std::size_t max_bytes) : backend_(backend), max_bytes_(max_bytes) {}

  // Gives the message to the session. Beyond the budget it closes the session instead, so that the
  // client notices the loss. A client that gets only a few bytes stays.
  bool push(Session& session, std::string_view message);
  void end_tick();

 private:
  Backend& backend_;
  std::size_t max_bytes_;
  std::size_t bytes_ = 0;   // of this tick
  std::size_t closed_ = 0;  // sessions, in this tick
};

}  // namespace starling::resp
