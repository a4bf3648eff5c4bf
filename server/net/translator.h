// The interface between the Redis listener and a client that speaks HTTP.
#pragma once

#include <cstddef>

#include "server/net/connection.h"

namespace starling::resp {
class Session;
}

namespace starling::net {

// A connection that turns the requests of its client into RESP, and the replies back. It checks
// logins and their timeout itself. Runs on: main thread.
class Translator : public Connection {
 public:
  // Called before `start`. The session is destroyed just before the translator.
  virtual void attach(resp::Session& session) = 0;
  // The session has just run the commands that it could. Its replies follow after the tick.
  virtual void served() = 0;
  // The size of its own buffers, which count towards the limit for all clients.
  [[nodiscard]] virtual std::size_t memory_bytes() const = 0;
};

}  // namespace starling::net
