// Closes connections whose next request does not arrive in time.
#pragma once

#include <chrono>
#include <unordered_map>

#include <microhttpd.h>

#include "server/telemetry/metrics.h"

namespace starling::http {

// libmicrohttpd closes only idle connections. It would keep a client that sends one byte at a time.
// Runs on: the HTTP thread.
class Deadlines {
 public:
  Deadlines(std::chrono::milliseconds usual, Rejections& rejections)
      : usual_(usual), rejections_(rejections) {}

  void add(MHD_Connection* connection) { set(connection, usual_); }
  // A request has got its answer, so the time for the next one begins.
  void renew(MHD_Connection* connection);
  // The answer may take so long.
  void set(MHD_Connection* connection, std::chrono::milliseconds timeout) {
    deadlines_[connection] = Clock::now() + timeout;
  }
  void remove(MHD_Connection* connection) { deadlines_.erase(connection); }
  void close_slow();
  // The number of open connections.
  [[nodiscard]] std::size_t size() const { return deadlines_.size(); }

 private:
  using Clock = std::chrono::steady_clock;

  std::chrono::milliseconds usual_;
  Rejections& rejections_;
  std::unordered_map<MHD_Connection*, Clock::time_point> deadlines_;
};

}  // namespace starling::http
