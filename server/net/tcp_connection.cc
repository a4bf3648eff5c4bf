#include "server/net/tcp_connection.h"

#include <array>
#include <cerrno>
#include <netinet/tcp.h>
#include <optional>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <utility>

#include <asio/ip/tcp.hpp>

#include "server/config/address.h"
#include "server/net/monotonic_clock.h"
#include "server/net/send_queue.h"

namespace starling::net {
namespace {

using asio::ip::tcp;

// After so many bytes, or so long, the next connection is served.
constexpr std::size_t read_per_turn = 256 << 10;
constexpr std::uint64_t read_per_turn_us = 5'000;

void set_option(int socket, int level, int name, int value) {
  (void)setsockopt(socket, level, name, &value,
                   sizeof value);  // options only improve performance, so errors are ignored
}

std::string text_of(const tcp::endpoint& endpoint, const std::error_code& error) {
  return error ? "unknown" : to_string(Address{endpoint.address().to_string(), endpoint.port()});
}

// "/run/kvd.sock:0", as Redis names both ends of such a connection. nullopt for TCP.
std::optional<std::string> unix_socket_text(tcp::socket& socket) {
  sockaddr_un address{};
  socklen_t size = sizeof address;
  (void)::getsockname(socket.native_handle(), reinterpret_cast<sockaddr*>(&address), &size);
  return address.sun_family == AF_UNIX ? std::optional(std::string(address.sun_path) + ":0")
                                       : std::nullopt;
}

// For a socket with unread bytes whose other side has closed: true if these bytes have waited long
// without any reply. The kernel knows the times, also if this process was frozen meanwhile.
// A client that closes right behind its first request, as `nc -N` does, has not given up.
bool has_timed_out(int socket, bool had_replies) {
  constexpr std::uint32_t stale_ms = 500;
  constexpr std::uint32_t at_once_ms = 100;
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) {
    return false;
  }
  const std::uint32_t age_ms = info.tcpi_last_data_recv;
  // The FIN is the last packet with an ACK. After an RST the state is another one.
  const bool closed_at_once =
      info.tcpi_state == TCP_CLOSE_WAIT && age_ms < info.tcpi_last_ack_recv + at_once_ms;
  return age_ms >= stale_ms && info.tcpi_last_data_sent >= age_ms &&
         (had_replies || !closed_at_once);
}

bool is_for_later(int error) { return error == EAGAIN || error == EWOULDBLOCK || error == EINTR; }

// Returns the result of the system call.
ssize_t send_front(int socket, const SendQueue& queue) {
  std::array<iovec, 32> room;  // NOLINT(*-member-init): `front` fills the part that is read
  const std::span<iovec> pieces = queue.front(room);
  if (pieces.size() == 1) {  // the usual case, for which the kernel copies no header
    return ::send(socket, pieces.front().iov_base, pieces.front().iov_len, MSG_NOSIGNAL);
  }
  msghdr message{};
  message.msg_iov = pieces.data();
  message.msg_iovlen = pieces.size();
  return ::sendmsg(socket, &message, MSG_NOSIGNAL);
}

// Uses callbacks instead of coroutines (decision 0011), because this is the innermost loop of the
// server. Runs on: the thread of its set.
class Stream final : public SocketSet::Member, public std::enable_shared_from_this<Stream> {
 public:
  Stream(tcp::socket socket, SocketSet& sockets) : sockets_(sockets) {
    std::error_code error;
    const auto path = unix_socket_text(socket);
    remote_ = path ? *path : text_of(socket.remote_endpoint(error), error);
    local_ = path ? *path : text_of(socket.local_endpoint(error), error);
    std::error_code ignored;
    socket.non_blocking(true, ignored);
    socket_ = socket.release(ignored);  // otherwise Asio would wait for its events, too
    set_option(socket_, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(socket_, SOL_SOCKET, SO_KEEPALIVE,
               1);  // detects peers that vanished without closing
    // With TCP_USER_TIMEOUT Linux ignores the number of probes and ends an idle connection at the
    // first probe after the timeout. Three probes fit before it, so that one lost packet does not
    // end a connection.
    set_option(socket_, IPPROTO_TCP, TCP_KEEPIDLE, 30);
    set_option(socket_, IPPROTO_TCP, TCP_KEEPINTVL, 10);
    set_option(socket_, IPPROTO_TCP, TCP_USER_TIMEOUT, 60'000);
  }
  ~Stream() override { shut(); }

  void start(ConnectionHandler& handler) {
    handler_ = &handler;
    arm();
  }

  void write(std::string_view bytes) {
    if (!closed_ && !finishing_) {
      out_.append(bytes);
    }
  }

  void take(std::string bytes) {
    if (!closed_ && !finishing_) {
      out_.take(std::move(bytes));
    }
  }

  void share(const std::shared_ptr<const std::string>& bytes) {
    if (!closed_ && !finishing_) {
      out_.share(bytes);
    }
  }

  void flush() {
    if (!waits_writable_ && !out_.empty()) {
      send_some();
    }
  }

  // The socket usually takes all bytes, and they are never copied to the queue.
  void send(std::string& bytes) {
    if (closed_ || finishing_ || !out_.empty() || bytes.empty()) {
      write(bytes);
      bytes.clear();
      flush();
      return;
    }
    const auto sent =
        count_sent(::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL), bytes.size());
    if (sent && *sent < bytes.size()) {
      out_.take(std::exchange(bytes, {}));
      drop_sent(*sent);
    } else {
      bytes.clear();
    }
  }

  [[nodiscard]] std::size_t unsent() const { return out_.size(); }
  [[nodiscard]] std::uint64_t ready_since_us() const { return sockets_.ready_since_us(); }
  [[nodiscard]] bool is_reset() const { return is_reset_; }
  [[nodiscard]] std::size_t unread() const {
    int bytes = 0;
    return !closed_ && ::ioctl(socket_, FIONREAD, &bytes) == 0 ? static_cast<std::size_t>(bytes)
                                                               : 0;
  }

  // A pause rarely lasts longer than a tick, so the socket stays armed until it has something to
  // read.
  void pause_reading() { paused_ = true; }
  void resume_reading() {
    if (std::exchange(paused_, false)) {
      arm();
    }
  }

  void finish() {
    if (closed_ || finishing_) {
      return;
    }
    flush();
    finishing_ = true;
    resume_reading();
    shut_down_if_sent();
  }

  void close() {
    handler_ = nullptr;
    shut();
  }

  [[nodiscard]] const std::string& remote() const { return remote_; }
  [[nodiscard]] const std::string& local() const { return local_; }

  void ready(std::uint32_t events) override {
    const auto self = shared_from_this();  // the handler may release its pointer
    if ((events & EPOLLOUT) != 0 && waits_writable_) {
      waits_writable_ = false;
      send_some();
      if (handler_ != nullptr && unsent() == 0) {
        handler_->sent_all();
      }
    }
    if ((events & EPOLLRDHUP) != 0 && is_abandoned()) {
      shut();
      std::exchange(handler_, nullptr)->abandoned();
    } else if ((events & EPOLLIN) != 0 && reads()) {
      read_some();
    } else if ((events & EPOLLIN) != 0) {
      has_backlog_ = true;
    }
    if ((events & EPOLLRDHUP) != 0 && paused_ && !hung_up_ && handler_ != nullptr) {
      hung_up_ = true;
      handler_->hung_up();
    }
    if ((armed_ & ~wanted()) != 0) {
      rearm();
    }
  }

 private:
  [[nodiscard]] bool reads() const {
    return handler_ != nullptr && !closed_ && !paused_ && !ended_;
  }
  // Call this when the other side has closed. True if a client has given up requests while this
  // node was stalled. It has probably repeated them at another node and has written on; if they ran
  // now, they would overwrite the newer values. The rest of a long pipeline is not abandoned,
  // because some clients close their sending side behind it and go on reading.
  [[nodiscard]] bool is_abandoned() const {
    return reads() && !has_backlog_ && !finishing_ && handler_->serves_client() && unread() > 0 &&
           has_timed_out(socket_, has_sent_);
  }
  // True if the connection should report a hang-up, once, although reading is paused.
  [[nodiscard]] bool looks_for_end() const {
    return handler_ != nullptr && !closed_ && paused_ && !ended_ && !hung_up_;
  }
  [[nodiscard]] std::uint32_t wanted() const {
    return (reads() ? EPOLLIN | EPOLLRDHUP : 0U) | (looks_for_end() ? EPOLLRDHUP : 0U) |
           (waits_writable_ && !closed_ ? EPOLLOUT : 0U);
  }
  // Only adds events. An event that is armed but no longer wanted costs nothing until it happens.
  void arm() {
    if ((wanted() & ~armed_) != 0) {
      rearm();
    }
  }
  void rearm() { sockets_.want(*this, socket_, std::exchange(armed_, wanted()), wanted()); }

  void read_some() {
    SocketSet::ReadBuffer& buffer = sockets_.buffer();
    const std::uint64_t until_us = monotonic_time_us() + read_per_turn_us;
    for (std::size_t read = 0; reads() && read < read_per_turn;) {
      const ssize_t n = ::recv(socket_, buffer.data(), buffer.size(), 0);
      if (n == 0 || (n < 0 && note_reset(errno))) {
        ended_ = true;
        handler_->ended();
        return;
      }
      if (n < 0) {
        if (!is_for_later(errno)) {
          fail();
        }
        return;
      }
      const auto size = static_cast<std::size_t>(n);
      read += size;
      has_backlog_ = size == buffer.size();
      if (!finishing_) {
        handler_->received({buffer.data(), size});
      }
      if (size < buffer.size() || monotonic_time_us() > until_us) {
        return;  // if the socket is not empty, the next turn reads on
      }
    }
  }

  // Sends once, as much as the socket takes. A loop would not end while a client reads as fast as
  // the server writes.
  void send_some() {
    if (const auto sent = out_.empty() ? 0 : count_sent(send_front(socket_, out_), out_.size())) {
      drop_sent(*sent);
    }
  }

  // A client may close its socket right behind its requests. They must still run, so the reset that
  // answers the first reply is no failure. True if `error` is such a reset.
  [[nodiscard]] bool note_reset(int error) {
    const bool is_reset = (error == EPIPE || error == ECONNRESET) && !finishing_ &&
                          handler_ != nullptr && handler_->serves_client();
    is_reset_ = is_reset_ || is_reset;
    return is_reset;
  }

  // Takes the result of a system call. Returns nothing if the connection has failed.
  [[nodiscard]] std::optional<std::size_t> count_sent(ssize_t result, std::size_t offered) {
    if (result < 0 && note_reset(errno)) {
      return offered;
    }
    if (result < 0 && !is_for_later(errno)) {
      fail();
      return std::nullopt;
    }
    has_sent_ = true;
    return result > 0 ? static_cast<std::size_t>(result) : 0;
  }

  void drop_sent(std::size_t bytes) {
    out_.drop_front(bytes);
    if (!out_.empty()) {
      waits_writable_ = true;
      arm();
    }
    shut_down_if_sent();
  }

  void shut_down_if_sent() {
    if (finishing_ && !closed_ && out_.empty()) {
      (void)::shutdown(socket_, SHUT_WR);
    }
  }

  void fail() {
    shut();
    if (ConnectionHandler* handler = std::exchange(handler_, nullptr)) {
      handler->broken();
    }
  }

  void shut() {
    if (std::exchange(closed_, true)) {
      return;
    }
    out_.drop_front(out_.size());
    if (armed_ != 0) {
      rearm();
    }
    (void)::close(socket_);
  }

  SocketSet& sockets_;
  int socket_ = -1;
  std::uint32_t armed_ = 0;  // the events that the set waits for
  std::string remote_;
  std::string local_;
  ConnectionHandler* handler_ = nullptr;
  SendQueue out_;
  bool waits_writable_ = false;
  bool has_sent_ = false;
  bool is_reset_ = false;
  bool paused_ = false;
  bool has_backlog_ = false;  // this side has left bytes in the socket
  bool ended_ = false;
  bool hung_up_ = false;
  bool finishing_ = false;
  bool closed_ = false;
};

class Handle final : public Connection {
 public:
  explicit Handle(std::shared_ptr<Stream> stream) : stream_(std::move(stream)) {}
  ~Handle() override { stream_->close(); }

  void start(ConnectionHandler& handler) override { stream_->start(handler); }
  void write(std::string_view bytes) override { stream_->write(bytes); }
  void hand_over(std::string& bytes) override { stream_->take(std::exchange(bytes, {})); }
  void share(const std::shared_ptr<const std::string>& bytes) override { stream_->share(bytes); }
  void flush() override { stream_->flush(); }
  void send(std::string& bytes) override { stream_->send(bytes); }
  std::size_t unsent() const override { return stream_->unsent(); }
  std::uint64_t ready_since_us() const override { return stream_->ready_since_us(); }
  std::size_t unread() const override { return stream_->unread(); }
  bool is_reset() const override { return stream_->is_reset(); }
  void pause_reading() override { stream_->pause_reading(); }
  void resume_reading() override { stream_->resume_reading(); }
  void finish() override { stream_->finish(); }
  void close() override { stream_->close(); }
  const std::string& remote() const override { return stream_->remote(); }
  const std::string& local() const override { return stream_->local(); }

 private:
  std::shared_ptr<Stream> stream_;
};

}  // namespace

std::unique_ptr<Connection> tcp_connection(tcp::socket socket, SocketSet& sockets) {
  return std::make_unique<Handle>(std::make_shared<Stream>(std::move(socket), sockets));
}

}  // namespace starling::net
