// Accepts connections and waits for the first byte of each, which tells whether it speaks TLS.
#pragma once

#include <chrono>
#include <poll.h>
#include <string_view>
#include <sys/socket.h>
#include <vector>

#include "server/net/listen_socket.h"

namespace starling::http {

// Runs on: the HTTP thread.
class TlsDetector {
 public:
  struct Arrival {
    int socket = -1;  // now belongs to the caller
    sockaddr_storage address{};
    socklen_t address_size = 0;
    bool speaks_tls = false;
  };

  // A connection that says nothing is closed after `timeout`.
  TlsDetector(net::ListenSocket socket, std::chrono::milliseconds timeout)
      : listening_(std::move(socket)), timeout_(timeout) {}
  TlsDetector(const TlsDetector&) = delete;
  TlsDetector& operator=(const TlsDetector&) = delete;
  ~TlsDetector();

  // Adds the descriptors to wait for. Without room, new connections stay in the queue of the
  // system.
  void add_events(std::vector<pollfd>& events, bool has_room) const;
  // Accepts at most `room` new connections, and returns those that have sent their first byte.
  [[nodiscard]] std::vector<Arrival> look(std::size_t room);
  // Sends the text, and closes when the other end has.
  void turn_away(int socket, std::string_view error_response);
  // Connections that wait here.
  [[nodiscard]] std::size_t size() const { return pending_.size(); }

 private:
  using Clock = std::chrono::steady_clock;
  struct PendingConnection {
    Arrival arrival;
    Clock::time_point deadline;
    bool leaves = false;
  };

  void accept_some(std::size_t room);

  net::ListenSocket listening_;
  std::chrono::milliseconds timeout_;
  std::vector<PendingConnection> pending_;
};

}  // namespace starling::http
