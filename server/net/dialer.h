// Connects to other nodes.
#pragma once

#include <chrono>
#include <cstddef>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <system_error>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include "common/error.h"
#include "server/config/address.h"
#include "server/net/tcp_connection.h"
#include "server/net/tls_connection.h"

namespace starling::net {

using Dialed = Expected<std::unique_ptr<Connection>>;

struct DialTls {
  TlsLoop* loop = nullptr;
  std::shared_ptr<const TlsRules> rules;  // null: without TLS
};

// Each lookup of a name has a thread of its own and takes as long as the system's resolver needs,
// which waits 5 s for a dead name server. If no name server answers, the last answer is used.
// Runs on: main thread.
class Dialer {
 public:
  using Done = std::move_only_function<void(Dialed)>;
  using Endpoints = std::vector<asio::ip::tcp::endpoint>;
  using Found = std::expected<Endpoints, std::error_code>;
  using Lookup = std::function<Found(const Address&)>;  // blocks, and may outlive the dialer
  [[nodiscard]] static Found system_lookup(const Address& address);

  // `timeout`: for connection and TLS handshake with one IP address.
  Dialer(asio::io_context& context, SocketSet& sockets, std::chrono::milliseconds timeout,
         Lookup lookup = system_lookup);
  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;
  ~Dialer();

  // Connects to the first address of host:port that answers. If the rules allow it, a node that
  // does not speak TLS is dialed again without. Calls `done` once, later, on the event loop. If the
  // loop ends first, `done` is not called.
  void dial(const std::string& text, DialTls tls, Done done);

 private:
  struct Request {
    DialTls tls;
    Done done;
    Endpoints untried{};
    std::set<std::string> errors{};  // of the other addresses
  };
  struct Name {
    std::vector<Request> waiting;  // for the lookup
    Endpoints endpoints;           // of the last answer
    std::size_t dials = 0;
  };
  struct Lifetime;

  void look_up(const std::string& text, const Address& address);
  void looked_up(const std::string& text, Found found);
  void try_next(Request request);

  asio::io_context& context_;
  SocketSet& sockets_;
  std::chrono::milliseconds timeout_;
  Lookup lookup_;
  std::map<std::string, Name> names_;
  std::shared_ptr<Lifetime> lifetime_;  // shared with the threads
};

}  // namespace starling::net
