// Accepts the connections of a listener.
#pragma once

#include <functional>
#include <memory>

#include <asio/io_context.hpp>

#include "server/net/io_thread.h"
#include "server/net/listen_socket.h"
#include "server/net/tcp_connection.h"
#include "server/net/tls_connection.h"

namespace starling::net {

// Runs on: main thread.
class Acceptor {
 public:
  using Accepted = std::function<void(std::unique_ptr<Connection>)>;

  // The threads in `io` read and write the connections. If `io` is empty, the event loop does.
  Acceptor(asio::io_context& context, ListenSocket socket, SocketSet& sockets, const IoThreads& io,
           Accepted accepted);
  Acceptor(const Acceptor&) = delete;
  Acceptor& operator=(const Acceptor&) = delete;
  ~Acceptor();

  // Connections that are accepted from now on speak TLS by these rules.
  void set_tls(TlsLoop& loop, std::shared_ptr<const TlsRules> rules);
  void start();
  // Accepts no more connections and frees the port.
  void stop();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace starling::net
