// A thread that reads and writes client sockets, to relieve the main thread (decision 0036).
#pragma once

#include <memory>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include "server/net/connection.h"
#include "server/net/tls_connection.h"

namespace starling::net {

class IoThread {
 public:
  // The handlers are called on the thread of `core`. `number` is for the name in `top -H`.
  IoThread(asio::io_context& core, std::size_t number, TlsLoop::Limits tls = {});
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;
  // Closes all sockets at once. The core's loop must have ended.
  ~IoThread();

  // A socket for `adopt` must be created on this context.
  [[nodiscard]] asio::io_context& context();
  // The connection speaks TLS if there are rules for it, and the thread encrypts.
  // Runs on: main thread. Destroy the connection before the IoThread.
  [[nodiscard]] std::unique_ptr<Connection> adopt(asio::ip::tcp::socket socket,
                                                  std::shared_ptr<const TlsRules> tls = nullptr);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

// New connections are spread over these threads. If there are none, the main thread does their
// work.
using IoThreads = std::vector<std::unique_ptr<IoThread>>;

}  // namespace starling::net
