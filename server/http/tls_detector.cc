#include "server/http/tls_detector.h"

#include <array>
#include <cerrno>
#include <unistd.h>

#include "common/tls/channel.h"

namespace starling::http {
namespace {

constexpr std::chrono::seconds linger{2};  // time to read the response

}  // namespace

TlsDetector::~TlsDetector() {
  for (const PendingConnection& pending : pending_) {
    ::close(pending.arrival.socket);
  }
}

void TlsDetector::add_events(std::vector<pollfd>& events, bool has_room) const {
  if (has_room) {
    events.push_back({listening_.fd(), POLLIN, 0});
  }
  for (const PendingConnection& pending : pending_) {
    events.push_back({pending.arrival.socket, POLLIN, 0});
  }
}

void TlsDetector::accept_some(std::size_t room) {
  for (; room > 0; --room) {
    Arrival arrival;
    arrival.address_size = sizeof arrival.address;
    arrival.socket = ::accept4(listening_.fd(), reinterpret_cast<sockaddr*>(&arrival.address),
                               &arrival.address_size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (arrival.socket < 0) {
      return;
    }
    pending_.push_back({arrival, Clock::now() + timeout_, false});
  }
}

std::vector<TlsDetector::Arrival> TlsDetector::look(std::size_t room) {
  accept_some(room);
  std::vector<Arrival> arrived;
  std::vector<PendingConnection> staying;
  const auto now = Clock::now();
  for (PendingConnection& pending : pending_) {
    std::array<char, 4096> bytes{};
    ssize_t size = 0;
    if (pending.leaves) {
      while ((size = ::recv(pending.arrival.socket, bytes.data(), bytes.size(), 0)) > 0) {
      }
    } else {
      size = ::recv(pending.arrival.socket, bytes.data(), 1, MSG_PEEK);
    }
    if (size > 0) {
      pending.arrival.speaks_tls = tls::is_hello(bytes.front());
      arrived.push_back(pending.arrival);
    } else if (size < 0 && (errno == EAGAIN || errno == EINTR) && now < pending.deadline) {
      staying.push_back(pending);
    } else {
      ::close(pending.arrival.socket);
    }
  }
  pending_ = std::move(staying);
  return arrived;
}

// Reads the request first: closing a socket with unread bytes could discard the response.
void TlsDetector::turn_away(int socket, std::string_view error_response) {
  std::array<char, 4096> ignored{};
  while (::recv(socket, ignored.data(), ignored.size(), 0) > 0) {
  }
  (void)!::send(socket, error_response.data(), error_response.size(), MSG_NOSIGNAL);
  (void)::shutdown(socket, SHUT_WR);
  PendingConnection pending{.arrival = {}, .deadline = Clock::now() + linger, .leaves = true};
  pending.arrival.socket = socket;
  pending_.push_back(pending);
}

}  // namespace starling::http
