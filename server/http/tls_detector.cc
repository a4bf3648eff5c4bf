#include "server/http/tls_detector.h"

#include <array>
#include <cerrno>
#include <unistd.h>

#include "wire/tls/channel.h"

namespace starling::http {
namespace {

constexpr std::chrono::seconds linger{2};  // time to read the farewell

}  // namespace

Entrance::~Entrance() {
  for (const Guest& guest : guests_) {
    ::close(guest.arrival.socket);
  }
}

void Entrance::add_events(std::vector<pollfd>& events, bool has_room) const {
  if (has_room) {
    events.push_back({listening_.fd(), POLLIN, 0});
  }
  for (const Guest& guest : guests_) {
    events.push_back({guest.arrival.socket, POLLIN, 0});
  }
}

void Entrance::accept_some(std::size_t room) {
  for (; room > 0; --room) {
    Arrival arrival;
    arrival.address_size = sizeof arrival.address;
    arrival.socket = ::accept4(listening_.fd(), reinterpret_cast<sockaddr*>(&arrival.address),
                               &arrival.address_size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (arrival.socket < 0) {
      return;
    }
    guests_.push_back({arrival, Clock::now() + patience_, false});
  }
}

std::vector<Entrance::Arrival> Entrance::look(std::size_t room) {
  accept_some(room);
  std::vector<Arrival> arrived;
  std::vector<Guest> staying;
  const auto now = Clock::now();
  for (Guest& guest : guests_) {
    std::array<char, 4096> bytes{};
    ssize_t size = 0;
    if (guest.leaves) {
      while ((size = ::recv(guest.arrival.socket, bytes.data(), bytes.size(), 0)) > 0) {
      }
    } else {
      size = ::recv(guest.arrival.socket, bytes.data(), 1, MSG_PEEK);
    }
    if (size > 0) {
      guest.arrival.speaks_tls = tls::is_hello(bytes.front());
      arrived.push_back(guest.arrival);
    } else if (size < 0 && (errno == EAGAIN || errno == EINTR) && now < guest.deadline) {
      staying.push_back(guest);
    } else {
      ::close(guest.arrival.socket);
    }
  }
  guests_ = std::move(staying);
  return arrived;
}

// Reads the request first: closing a socket with unread bytes could discard the farewell.
void Entrance::turn_away(int socket, std::string_view farewell) {
  std::array<char, 4096> ignored{};
  while (::recv(socket, ignored.data(), ignored.size(), 0) > 0) {
  }
  (void)!::send(socket, farewell.data(), farewell.size(), MSG_NOSIGNAL);
  (void)::shutdown(socket, SHUT_WR);
  Guest guest{.arrival = {}, .deadline = Clock::now() + linger, .leaves = true};
  guest.arrival.socket = socket;
  guests_.push_back(guest);
}

}  // namespace starling::http
