#include "server/net/acceptor.h"

#include <cerrno>
#include <chrono>
#include <sys/socket.h>
#include <utility>

#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

namespace starling::net {
namespace {

using asio::ip::tcp;

// The pause after an accept that failed for lack of file descriptors or memory. An immediate retry
// would only burn CPU.
constexpr std::chrono::milliseconds back_off{100};

bool is_hopeless_now(const std::error_code& error) {
  // By number: Asio's category does not map these to std::errc.
  return error.value() == EMFILE || error.value() == ENFILE || error.value() == ENOBUFS ||
         error.value() == ENOMEM;
}

// A Unix socket counts as IPv4: Asio only accepts from it, and never looks at its address.
tcp protocol_of(int fd) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  (void)getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size);
  return address.ss_family == AF_INET6 ? tcp::v6() : tcp::v4();
}

}  // namespace

struct Acceptor::Impl : std::enable_shared_from_this<Impl> {
  Impl(asio::io_context& context, ListenSocket socket, SocketSet& socket_set,
       const IoThreads& io_threads, Accepted on_accepted)
      : acceptor(context),
        timer(context),
        sockets(socket_set),
        io(io_threads),
        accepted(std::move(on_accepted)) {
    const tcp protocol = protocol_of(socket.fd());
    acceptor.assign(protocol, socket.release());
  }

  void accept() {
    IoThread* thread = io.empty() ? nullptr : io[accepted_so_far % io.size()].get();
    const auto done = [self = shared_from_this(), thread](std::error_code error,
                                                          tcp::socket socket) {
      if (!self->acceptor.is_open()) {
        return;
      }
      if (!error) {
        ++self->accepted_so_far;
        self->accepted(thread != nullptr ? thread->adopt(std::move(socket), self->tls_rules)
                                         : self->adopt(std::move(socket)));
        self->accept();
      } else if (is_hopeless_now(error)) {
        self->accept_later();
      } else {
        self->accept();  // the client disconnected before we accepted it
      }
    };
    if (thread != nullptr) {
      acceptor.async_accept(thread->context(), done);
    } else {
      acceptor.async_accept(done);
    }
  }

  std::unique_ptr<Connection> adopt(tcp::socket socket) {
    auto connection = tcp_connection(std::move(socket), sockets);
    return tls_rules ? tls_accepted(std::move(connection), *tls_loop, tls_rules)
                     : std::move(connection);
  }

  void accept_later() {
    timer.expires_after(back_off);
    timer.async_wait([self = shared_from_this()](std::error_code error) {
      if (!error && self->acceptor.is_open()) {
        self->accept();
      }
    });
  }

  tcp::acceptor acceptor;
  asio::steady_timer timer;
  SocketSet& sockets;
  const IoThreads& io;
  std::size_t accepted_so_far = 0;
  Accepted accepted;
  TlsLoop* tls_loop = nullptr;
  std::shared_ptr<const TlsRules> tls_rules;  // null: without TLS
};

Acceptor::Acceptor(asio::io_context& context, ListenSocket socket, SocketSet& sockets,
                   const IoThreads& io, Accepted accepted)
    : impl_(std::make_shared<Impl>(context, std::move(socket), sockets, io, std::move(accepted))) {}

Acceptor::~Acceptor() { stop(); }

void Acceptor::set_tls(TlsLoop& loop, std::shared_ptr<const TlsRules> rules) {
  impl_->tls_loop = &loop;
  impl_->tls_rules = std::move(rules);
}

void Acceptor::start() { impl_->accept(); }

void Acceptor::stop() {
  std::error_code ignored;
  impl_->acceptor.close(ignored);
  impl_->timer.cancel();
}

}  // namespace starling::net
