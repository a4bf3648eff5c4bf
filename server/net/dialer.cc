#include "server/net/dialer.h"

#include <utility>

#include <asio/connect.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>

#include "server/net/address.h"
#include "server/net/resolve.h"

namespace starling::net {
namespace {

using asio::ip::tcp;

// A connection attempt. Its pending Asio operations keep it alive.
class Attempt : public ConnectionHandler, public std::enable_shared_from_this<Attempt> {
 public:
  Attempt(asio::io_context& context, SocketSet& sockets, DialTls tls,
          std::move_only_function<void(Dialed)> done)
      : context_(context),
        resolver_(context),
        socket_(context),
        timer_(context),
        sockets_(sockets),
        tls_(std::move(tls)),
        done_(std::move(done)) {}

  void begin(const std::string& text, std::chrono::milliseconds timeout) {
    text_ = text;
    timeout_ = timeout;
    const auto address = parse_address(text);
    if (!address) {
      asio::post(socket_.get_executor(), [self = shared_from_this(), why = address.error()] {
        self->end(std::unexpected("the address " + why));
      });
      return;
    }
    timer_.expires_after(timeout);
    timer_.async_wait([self = shared_from_this()](std::error_code error) {
      if (!error) {
        self->end(std::unexpected("no answer in time"));
      }
    });
    resolve(resolver_, *address,
            [self = shared_from_this()](std::error_code failed,
                                        const tcp::resolver::results_type& found) {
              if (failed) {
                self->end(std::unexpected("the name cannot be resolved: " + failed.message()));
              } else {
                self->connect(found);
              }
            });
  }

 private:
  void connect(const tcp::resolver::results_type& endpoints) {
    if (!done_) {
      return;  // the attempt has timed out
    }
    asio::async_connect(socket_, endpoints,
                        [self = shared_from_this()](std::error_code error, const tcp::endpoint&) {
                          if (error) {
                            self->end(std::unexpected(error.message()));
                          } else {
                            self->connected();
                          }
                        });
  }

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
      dial(context_, text_, timeout_, sockets_, {}, std::move(done));
      return;
    }
    end(std::unexpected("the TLS handshake failed: it " +
                        (why.empty() ? "closed the connection" : why)));
  }

  void end(Dialed result) {
    if (!done_) {
      return;
    }
    auto done = std::exchange(done_, nullptr);
    timer_.cancel();
    resolver_.cancel();
    connection_.reset();
    std::error_code ignored;
    socket_.close(ignored);  // no effect after success: the socket was moved
    done(std::move(result));
  }

  asio::io_context& context_;
  tcp::resolver resolver_;
  tcp::socket socket_;
  asio::steady_timer timer_;
  SocketSet& sockets_;
  DialTls tls_;
  std::string text_;
  std::chrono::milliseconds timeout_{};
  std::unique_ptr<Connection> connection_;  // during the TLS handshake
  std::move_only_function<void(Dialed)> done_;
};

}  // namespace

void dial(asio::io_context& context, const std::string& address, std::chrono::milliseconds timeout,
          SocketSet& sockets, DialTls tls, std::move_only_function<void(Dialed)> done) {
  std::make_shared<Attempt>(context, sockets, std::move(tls), std::move(done))
      ->begin(address, timeout);
}

}  // namespace starling::net
