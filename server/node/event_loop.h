// The event loop of the main thread, and everything that a connection refers to.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <vector>

#include <asio/io_context.hpp>

#include "server/net/asio_loop.h"
#include "server/net/connection.h"
#include "server/net/dialer.h"
#include "server/net/io_thread.h"
#include "server/net/socket_set.h"
#include "server/net/tls_loop.h"

namespace starling {

// Outlives the listeners and the store.
struct EventLoop {
  EventLoop(const net::TlsLoop::Limits& limits, std::uint64_t threads) : tls(context, limits) {
    for (std::uint64_t i = 0; i < threads; ++i) {
      io_threads.push_back(std::make_unique<net::IoThread>(context, i, limits));
    }
  }

  asio::io_context context{1};  // one thread
  net::SocketSet sockets{context};
  net::AsioLoop loop{context, sockets};
  net::TlsLoop tls;
  net::Dialer dialer{context, sockets, std::chrono::seconds(3)};
  net::IoThreads io_threads;
  // Clients that sent SHUTDOWN may start another node on the directory once they are disconnected.
  std::vector<std::unique_ptr<net::Connection>> shutdown_callers;
};

}  // namespace starling
