#include "server/net/dialer.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include <asio/post.hpp>
#include <asio/steady_timer.hpp>

#include "server/runtime/worker.h"

namespace starling::net {
namespace {

using asio::ip::tcp;

// A connection attempt to one IP address. Its pending Asio operations keep it alive.
class Attempt : public ConnectionHandler, public std::enable_shared_from_this<Attempt> {
 public:
  Attempt(asio::io_context& context, SocketSet& sockets, DialTls tls,
          std::move_only_function<void(Dialed)> done)
      : context_(context),
        socket_(context),
        timer_(context),
        sockets_(sockets),
        tls_(std::move(tls)),
        done_(std::move(done)) {}

  void begin(const tcp::endpoint& endpoint, std::chrono::milliseconds timeout) {
    endpoint_ = endpoint;
    timeout_ = timeout;
    timer_.expires_after(timeout);
    timer_.async_wait([self = shared_from_this()](std::error_code error) {
      if (!error) {
        self->end(errors::unavailable("no answer in time"));
      }
    });
    socket_.async_connect(endpoint, [self = shared_from_this()](std::error_code error) {
      if (error) {
        self->end(errors::unavailable(error.message()));
      } else {
        self->connected();
      }
    });
  }

 private:
  void connected() {
    auto connection = tcp_connection(std::move(socket_), sockets_);
    if (!tls_.rules) {
      end(std::move(connection));
    } else if (done_) {
      connection_ = tls_dialed(std::move(connection), *tls_.loop, tls_.rules);
      connection_->start(*this);
    }
  }

  // -- ConnectionHandler, until the TLS handshake is finished --

  void secured() override { end(std::move(connection_)); }
  void received(std::string_view /*bytes*/) override {}
  void ended() override { broken(); }
  // A node that speaks without TLS may also close the connection at once.
  void broken() override {
    const std::string why(connection_->failure());
    if (tls_.rules->allow_plain && done_ && !connection_->speaks_tls()) {
      auto done = std::exchange(done_, nullptr);
      timer_.cancel();
      std::make_shared<Attempt>(context_, sockets_, DialTls{}, std::move(done))
          ->begin(endpoint_, timeout_);
      return;
    }
    end(errors::unavailable("the TLS handshake failed: it " +
                            (why.empty() ? "closed the connection" : why)));
  }

  void end(Dialed result) {
    if (!done_) {
      return;
    }
    auto done = std::exchange(done_, nullptr);
    timer_.cancel();
    connection_.reset();
    std::error_code ignored;
    socket_.close(ignored);  // no effect after success: the socket was moved
    done(std::move(result));
  }

  asio::io_context& context_;
  tcp::socket socket_;
  asio::steady_timer timer_;
  SocketSet& sockets_;
  DialTls tls_;
  tcp::endpoint endpoint_;
  std::chrono::milliseconds timeout_{};
  std::unique_ptr<Connection> connection_;  // during the TLS handshake
  std::move_only_function<void(Dialed)> done_;
};

}  // namespace

// A lookup cannot be cancelled, and a node that stops does not wait for it.
struct Dialer::Lifetime {
  std::mutex mutex;
  bool has_ended = false;
};

Dialer::Found Dialer::system_lookup(const Address& address) {
  asio::io_context context;
  std::error_code error;
  const auto found = tcp::resolver(context).resolve(address.host, std::to_string(address.port),
                                                    tcp::resolver::numeric_service, error);
  return error ? std::unexpected(error) : Found(Endpoints(found.begin(), found.end()));
}

Dialer::Dialer(asio::io_context& context, SocketSet& sockets, std::chrono::milliseconds timeout,
               Lookup lookup)
    : context_(context),
      sockets_(sockets),
      timeout_(timeout),
      lookup_(std::move(lookup)),
      lifetime_(std::make_shared<Lifetime>()) {}

Dialer::~Dialer() {
  const std::lock_guard lock(lifetime_->mutex);
  lifetime_->has_ended = true;
}

void Dialer::dial(const std::string& text, DialTls tls, Done done) {
  const auto address = parse_address(text);
  if (!address) {
    asio::post(context_, [done = std::move(done), why = address.error()]() mutable {
      done(errors::prefixed("the address ", why));
    });
    return;
  }
  std::error_code is_name;
  const auto ip = asio::ip::make_address(address->host, is_name);
  if (!is_name) {
    try_next({std::move(tls), std::move(done), {tcp::endpoint(ip, address->port)}});
    return;
  }
  std::vector<Request>& waiting = names_[text].waiting;
  waiting.push_back({std::move(tls), std::move(done)});
  if (waiting.size() == 1) {
    look_up(text, *address);
  }
}

void Dialer::look_up(const std::string& text, const Address& address) {
  const auto report = [this, text, lifetime = lifetime_](const Found& found) {
    const std::lock_guard lock(lifetime->mutex);
    if (!lifetime->has_ended) {
      asio::post(context_, [this, text, found] { looked_up(text, found); });
    }
  };
  try {
    start_thread("lookup", [report, lookup = lookup_, address] {
      report(lookup(address));
    }).detach();
  } catch (const std::system_error& refusal) {
    report(std::unexpected(refusal.code()));
  }
}

void Dialer::looked_up(const std::string& text, Found found) {
  Name& name = names_.at(text);
  const std::string error = found ? "it has no address" : found.error().message();
  if (found) {
    name.endpoints = std::move(*found);
    std::ranges::sort(name.endpoints);
  } else if (found.error() == asio::error::host_not_found) {
    name.endpoints.clear();
  }
  for (Request& request : std::exchange(name.waiting, {})) {
    if (name.endpoints.empty()) {
      request.done(errors::unavailable("the name cannot be resolved: " + error));
      continue;
    }
    // Each dial begins with another address, because one may accept connections and never answer.
    request.untried = name.endpoints;
    const auto first = static_cast<std::ptrdiff_t>(name.dials++ % name.endpoints.size());
    std::ranges::rotate(request.untried, request.untried.begin() + first);
    try_next(std::move(request));
  }
}

void Dialer::try_next(Request request) {
  const tcp::endpoint endpoint = request.untried.front();
  request.untried.erase(request.untried.begin());
  DialTls tls = request.tls;
  auto done = [this, request = std::move(request)](Dialed dialed) mutable {
    if (dialed) {
      request.done(std::move(dialed));
      return;
    }
    request.errors.insert(dialed.error().message);
    if (!request.untried.empty()) {
      try_next(std::move(request));
      return;
    }
    std::string errors;
    for (const std::string& error : request.errors) {
      errors.append(errors.empty() ? "" : "; ").append(error);
    }
    request.done(errors::unavailable(errors));
  };
  std::make_shared<Attempt>(context_, sockets_, std::move(tls), std::move(done))
      ->begin(endpoint, timeout_);
}

}  // namespace starling::net
