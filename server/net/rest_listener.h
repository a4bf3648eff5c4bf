// The listener for clients of Upstash's REST protocol (docs/guide/http.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "server/config/config.h"
#include "server/net/connection.h"
#include "server/net/resp_listener.h"

namespace starling::net {

class RestConnection;

// Puts a translator in front of each connection, and gives it to the Redis listener, which takes it
// for one more client. That listener owns the connections, so it must be destroyed before this one.
// Runs on: main thread.
class RestListener {
 public:
  // Reads the current values of `config` for each request.
  RestListener(RespListener& redis, const Config& config, Rejections& rejections)
      : redis_(redis), config_(config), rejections_(rejections) {}
  RestListener(const RestListener&) = delete;
  RestListener& operator=(const RestListener&) = delete;

  void accept(std::unique_ptr<Connection> socket);
  // Continues the requests that waited for the tick. Call it after all replies of the tick are
  // sent: a command that runs before could add replies to them whose writes are not logged yet.
  void resume();
  // Checks timeouts. Called once a second.
  void sweep();

 private:
  friend class RestConnection;

  // The next `resume` continues this connection, if it still exists.
  void resume_later(std::uint64_t id) { to_resume_.push_back(id); }

  RespListener& redis_;
  const Config& config_;
  Rejections& rejections_;
  std::unordered_map<std::uint64_t, RestConnection*> connections_;  // by the id of their session
  std::vector<std::uint64_t> to_resume_;
};

}  // namespace starling::net
