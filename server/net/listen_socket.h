// Opens the listening socket of a listener.
#pragma once

#include <string>

#include "common/error.h"
#include "server/config/address.h"

namespace starling::net {

// Owns a listening socket.
class ListenSocket {
 public:
  ListenSocket(int fd, Address address) : fd_(fd), address_(std::move(address)) {}
  ListenSocket(ListenSocket&& other) noexcept;
  ListenSocket& operator=(ListenSocket&& other) noexcept {
    std::swap(fd_, other.fd_);
    std::swap(address_, other.address_);
    return *this;
  }
  ~ListenSocket();

  [[nodiscard]] int fd() const { return fd_; }
  [[nodiscard]] int release();
  // The actual address. If port 0 was requested, it has the port that the system chose.
  [[nodiscard]] const Address& address() const { return address_; }

 private:
  int fd_;
  Address address_;
};

// `flag` is the command-line flag of this address. The error names the flag, the address and the
// likely cause.
[[nodiscard]] Expected<ListenSocket> listen_on(const Address& address, const std::string& flag);
// Creates a Unix socket with these permissions. It replaces only a socket at which nobody listens.
[[nodiscard]] Expected<ListenSocket> listen_on_path(const std::string& path, unsigned mode);

}  // namespace starling::net
