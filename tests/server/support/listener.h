// A TCP server for one connection at a time, on a free port of the loopback.
#pragma once

#include <arpa/inet.h>
#include <cstdint>
#include <cstdlib>
#include <netinet/in.h>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include <doctest/doctest.h>

namespace starling::test {

class Listener {
 public:
  class Connection {
   public:
    explicit Connection(int socket) : socket_(socket) {}
    Connection(Connection&& other) noexcept : socket_(std::exchange(other.socket_, -1)) {}
    Connection& operator=(Connection&&) = delete;
    ~Connection() { close(); }

    // Returns a whole request, by its Content-Length.
    std::string read_request() {
      std::string text;
      for (;;) {
        const std::size_t end = text.find("\r\n\r\n");
        const std::size_t length = text.find("Content-Length: ");
        if (end != std::string::npos && length != std::string::npos &&
            text.size() >= end + 4 + std::strtoul(text.c_str() + length + 16, nullptr, 10)) {
          return text;
        }
        char buffer[4096];
        const ssize_t size = ::recv(socket_, buffer, sizeof buffer, 0);
        if (size <= 0) {
          return text;
        }
        text.append(buffer, static_cast<std::size_t>(size));
      }
    }
    void write(std::string_view bytes) {
      (void)::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    }
    void close() {
      if (const int socket = std::exchange(socket_, -1); socket >= 0) {
        ::close(socket);
      }
    }

   private:
    int socket_;
  };

  Listener() : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    REQUIRE(::bind(socket_, reinterpret_cast<const sockaddr*>(&address), size) == 0);
    REQUIRE(::listen(socket_, 8) == 0);
    REQUIRE(::getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size) == 0);
    port_ = ntohs(address.sin_port);
  }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  ~Listener() { ::close(socket_); }

  [[nodiscard]] std::uint16_t port() const { return port_; }
  [[nodiscard]] Connection accept() const {
    return Connection(::accept(socket_, nullptr, nullptr));
  }

 private:
  int socket_;
  std::uint16_t port_ = 0;
};

}  // namespace starling::test
