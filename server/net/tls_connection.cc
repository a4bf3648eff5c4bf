#include "server/net/tls_connection.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "common/free_buffer.h"
#include "common/tls/channel.h"

namespace starling::net {
namespace {

using tls::Channel;

constexpr std::size_t max_encrypted = 256 << 10;  // bytes that wait encrypted for the socket
constexpr std::size_t idle_plain = 64 << 10;      // a larger output buffer is freed once empty
// Bytes that TLS itself may answer while the other end reads nothing, such as new keys.
constexpr std::size_t max_answers = 64 << 10;
// A client's first message has a few hundred bytes, or two thousand with post-quantum keys. OpenSSL
// would reserve memory for 128 KiB.
constexpr std::size_t hello_head = 9;  // the headers of the record and of the message
constexpr std::size_t longest_hello = 16 << 10;

std::size_t length_of_hello(std::string_view head) {
  const auto byte = [&](std::size_t at) {
    return static_cast<std::size_t>(static_cast<std::uint8_t>(head[at]));
  };
  return byte(6) << 16 | byte(7) << 8 | byte(8);
}

// Runs on: the thread of its loop, from `start` on.
class TlsStream final : public ConnectionHandler,
                        public TlsLoop::PendingConnection,
                        public std::enable_shared_from_this<TlsStream> {
 public:
  TlsStream(std::unique_ptr<Connection> connection, TlsLoop& loop,
            std::shared_ptr<const TlsRules> rules, bool dials)
      : connection_(std::move(connection)), loop_(loop), rules_(std::move(rules)), dials_(dials) {}
  ~TlsStream() override { leave_loop(); }

  void start(ConnectionHandler& handler) {
    handler_ = &handler;
    if (std::exchange(started_, true)) {
      return;
    }
    loop_.watch(*this);
    connection_->start(*this);
    if (dials_) {
      const auto self = shared_from_this();  // a failed write calls the handler
      channel_.emplace(Channel::connect(rules_->context, ""));
      state_ = State::greeting;
      send_output();
    }
  }

  void write(std::string_view bytes) {
    if (state_ == State::plain) {
      connection_->write(bytes);
    } else if (takes_output()) {
      out_.append(bytes);
    }
  }

  void hand_over(std::string& bytes) {
    if (state_ == State::plain) {
      connection_->hand_over(bytes);
      return;
    }
    if (takes_output() && out_.empty()) {
      out_.swap(bytes);
    } else {
      write(bytes);
    }
    free_buffer(bytes);
  }

  void flush() {
    if (state_ == State::plain) {
      connection_->flush();
    } else if (state_ == State::open) {
      const auto self = shared_from_this();  // a failed write calls the handler
      encrypt();
    }
  }

  void send(std::string& bytes) {
    const auto self = shared_from_this();  // a failed write calls the handler
    if (state_ == State::plain) {
      connection_->send(bytes);
      return;
    }
    const std::size_t taken = out_.empty() && takes_output() ? encrypt_front(bytes) : 0;
    if (taken < bytes.size()) {
      hand_over(bytes);
      note_taken(taken);
    }
    bytes.clear();
    flush();
  }

  [[nodiscard]] std::size_t unsent() const { return out_.size() - taken_ + connection_->unsent(); }

  void pause_reading() {
    paused_ = true;
    if (state_ == State::open || state_ == State::plain) {
      connection_->pause_reading();
    }
  }
  void resume_reading() {
    if (!std::exchange(paused_, false)) {
      return;
    }
    connection_->resume_reading();
    if (end_waits_) {
      loop_.post([weak = weak_from_this()] {
        if (const auto self = weak.lock()) {
          self->tell_end();
        }
      });
    }
  }

  void finish() {
    if (state_ == State::plain) {
      connection_->finish();
      return;
    }
    flush();
    finishing_ = true;
    resume_reading();
    finish_if_sent();
  }

  void close() {
    handler_ = nullptr;
    state_ = State::gone;
    leave_loop();
    free_buffer(out_);
    taken_ = 0;
    connection_->close();
  }

  [[nodiscard]] const Connection& connection() const { return *connection_; }
  [[nodiscard]] std::string_view failure() const { return failure_; }
  [[nodiscard]] bool speaks_tls() const { return channel_ && channel_->heard_tls(); }

  // -- ConnectionHandler: the connection below --

  void received(std::string_view bytes) override {
    const auto self = shared_from_this();  // the handler may release its pointer
    switch (state_) {
      case State::open:
      case State::greeting:
        decrypt(bytes);
        break;
      case State::plain:
        handler_->received(bytes);
        break;
      case State::unknown:
        meet(bytes);
        break;
      case State::leaving:
      case State::gone:
        break;
    }
  }

  void ended() override {
    const auto self = shared_from_this();
    if (state_ == State::open || state_ == State::plain) {
      tell_end();
      return;
    }
    if (state_ == State::greeting && failure_.empty()) {
      note(dials_ ? "closed the connection during the TLS handshake"
                  : "closed the connection during the TLS handshake; it may not trust the "
                    "certificate of this node");
    }
    tell_broken();
  }
  void hung_up() override {
    if (handler_ != nullptr) {
      handler_->hung_up();
    }
  }
  void broken() override { tell_broken(); }
  void abandoned() override { tell_broken(&ConnectionHandler::abandoned); }
  bool serves_client() const override { return handler_ != nullptr && handler_->serves_client(); }
  void sent_all() override {
    const auto self = shared_from_this();
    if (state_ == State::open) {
      encrypt();
    }
    if (handler_ != nullptr && unsent() == 0) {
      handler_->sent_all();
    }
  }

  // -- TlsLoop::PendingConnection --

  void loop_ends() override {
    handler_ = nullptr;
    state_ = State::gone;
    connection_->close();
  }

  void too_late() override {
    const auto self = shared_from_this();
    if (failure_.empty()) {
      note("did not finish the TLS handshake in time");
    }
    connection_->close();
    tell_broken();
  }

 private:
  enum class State : std::uint8_t {
    unknown,   // accepted, and nothing was received
    greeting,  // the handshake is not finished
    open,
    plain,    // the other end speaks without TLS, and may
    leaving,  // has sent the reason of its failure; waits until the other end closes
    gone
  };

  // The loop may be gone, but not while it watches this connection.
  void leave_loop() {
    if (is_watched()) {
      loop_.forget(*this);
    }
  }

  [[nodiscard]] bool takes_output() const {
    return !finishing_ && state_ != State::leaving && state_ != State::gone;
  }

  // Decides by the first byte, and looks at the size of the first message.
  void meet(std::string_view bytes) {
    first_.append(bytes);
    const std::string first = std::exchange(first_, {});
    if (!tls::is_hello(first.front())) {
      meet_plain(first);
    } else if (first.size() < hello_head) {
      first_ = first;
    } else if (length_of_hello(first) > longest_hello) {
      refuse("began the TLS handshake with a message that is too long", {});
    } else {
      channel_.emplace(Channel::accept(rules_->context));
      state_ = State::greeting;
      decrypt(first);
    }
  }

  void meet_plain(std::string_view bytes) {
    if (!rules_->allow_plain) {
      refuse("connects without TLS, and this port requires it", rules_->refusal);
      return;
    }
    state_ = State::plain;
    leave_loop();
    connection_->hand_over(out_);
    if (paused_) {
      connection_->pause_reading();
    }
    if (finishing_) {
      connection_->finish();
    } else {
      handler_->received(bytes);
    }
  }

  void decrypt(std::string_view bytes) {
    TlsLoop::Plain& buffer = loop_.buffer();
    const std::size_t size = channel_->read(bytes, buffer);
    if (!channel_->output().empty()) {
      answers_ = connection_->unsent() == 0 ? 0 : answers_ + channel_->output().size();
      send_output();
    }
    if (state_ == State::greeting && channel_->state() != Channel::State::greeting &&
        channel_->state() != Channel::State::failed) {
      open();
    }
    if (size > 0 && state_ == State::open && !finishing_ && handler_ != nullptr) {
      handler_->received({buffer.data(), size});
    }
    if (state_ != State::open && state_ != State::greeting) {
      return;  // closed by the handler
    }
    if (channel_->state() == Channel::State::failed) {
      refuse(channel_->error(), {});
    } else if (channel_->state() == Channel::State::ended) {
      end_waits_ = paused_;
      if (!paused_) {
        tell_end();
      }
    } else if (answers_ > max_answers) {
      refuse("makes TLS answer and does not read the answers", {});
    }
  }

  void open() {
    state_ = State::open;
    leave_loop();
    if (dials_) {
      handler_->secured();
    }
    if (state_ == State::open) {
      encrypt();
    }
    if (state_ == State::open && paused_) {
      connection_->pause_reading();
    }
  }

  // Encrypts only as much as the socket takes soon. So a large reply is not in memory twice.
  // Returns the number of these bytes.
  std::size_t encrypt_front(std::string_view bytes) {
    std::size_t taken = 0;
    while (state_ == State::open && taken < bytes.size() && connection_->unsent() < max_encrypted) {
      const std::string_view part = bytes.substr(taken, max_encrypted);
      channel_->write(part);
      taken += part.size();
      send_output();
    }
    return taken;
  }

  // A failed write has emptied the buffer.
  void note_taken(std::size_t bytes) { taken_ = std::min(taken_ + bytes, out_.size()); }

  void encrypt() {
    note_taken(encrypt_front(std::string_view(out_).substr(taken_)));
    if (taken_ == out_.size()) {
      out_.clear();
      taken_ = 0;
      if (out_.capacity() > idle_plain) {
        free_buffer(out_);
      }
      finish_if_sent();
    }
  }

  void send_output() {
    std::string& output = channel_->output();
    connection_->send(output);
    if (output.capacity() > idle_plain) {
      free_buffer(output);
    }
  }

  void finish_if_sent() {
    if (finishing_ && state_ == State::open && out_.empty() && !std::exchange(finished_, true)) {
      channel_->finish();
      connection_->write(std::exchange(channel_->output(), {}));
      connection_->finish();
    }
  }

  // Sends the reason and waits until the other end has closed. Closing at once could discard the
  // reason on its way.
  void refuse(std::string_view why, std::string_view error_response) {
    note(why);
    state_ = State::leaving;
    free_buffer(out_);
    taken_ = 0;
    loop_.watch(*this);
    connection_->write(error_response);
    connection_->finish();
  }

  void note(std::string_view why) {
    failure_ = why;
    rules_->rejections.note(rules_->port, Rejection::tls, connection_->remote(),
                            "the other end " + failure_);
  }

  void tell_end() {
    end_waits_ = false;
    if (handler_ != nullptr && !std::exchange(told_end_, true)) {
      handler_->ended();
    }
  }

  void tell_broken(void (ConnectionHandler::*tell)() = &ConnectionHandler::broken) {
    leave_loop();
    state_ = State::gone;
    if (ConnectionHandler* handler = std::exchange(handler_, nullptr)) {
      (handler->*tell)();
    }
  }

  std::unique_ptr<Connection> connection_;
  TlsLoop& loop_;
  std::shared_ptr<const TlsRules> rules_;
  std::optional<Channel> channel_;
  ConnectionHandler* handler_ = nullptr;
  std::string first_;      // the first bytes, until they tell the size of the first message
  std::string out_;        // not encrypted yet
  std::size_t taken_ = 0;  // bytes of out_ that are encrypted
  std::size_t answers_ = 0;
  std::string failure_;
  State state_ = State::unknown;
  bool dials_;
  bool started_ = false;
  bool paused_ = false;
  bool end_waits_ = false;  // the other end has ended while reading was paused
  bool told_end_ = false;
  bool finishing_ = false;
  bool finished_ = false;
};

class TlsHandle final : public Connection {
 public:
  explicit TlsHandle(std::shared_ptr<TlsStream> stream) : stream_(std::move(stream)) {}
  ~TlsHandle() override { stream_->close(); }

  void start(ConnectionHandler& handler) override { stream_->start(handler); }
  void write(std::string_view bytes) override { stream_->write(bytes); }
  void hand_over(std::string& bytes) override { stream_->hand_over(bytes); }
  void flush() override { stream_->flush(); }
  void send(std::string& bytes) override { stream_->send(bytes); }
  std::size_t unsent() const override { return stream_->unsent(); }
  std::uint64_t ready_since_us() const override { return stream_->connection().ready_since_us(); }
  std::size_t unread() const override { return stream_->connection().unread(); }
  bool is_reset() const override { return stream_->connection().is_reset(); }
  void pause_reading() override { stream_->pause_reading(); }
  void resume_reading() override { stream_->resume_reading(); }
  void finish() override { stream_->finish(); }
  void close() override { stream_->close(); }
  const std::string& remote() const override { return stream_->connection().remote(); }
  const std::string& local() const override { return stream_->connection().local(); }
  std::string_view failure() const override { return stream_->failure(); }
  bool speaks_tls() const override { return stream_->speaks_tls(); }

 private:
  std::shared_ptr<TlsStream> stream_;
};

}  // namespace

std::unique_ptr<Connection> tls_accepted(std::unique_ptr<Connection> connection, TlsLoop& loop,
                                         std::shared_ptr<const TlsRules> rules) {
  return std::make_unique<TlsHandle>(
      std::make_shared<TlsStream>(std::move(connection), loop, std::move(rules), false));
}

std::unique_ptr<Connection> tls_dialed(std::unique_ptr<Connection> connection, TlsLoop& loop,
                                       std::shared_ptr<const TlsRules> rules) {
  return std::make_unique<TlsHandle>(
      std::make_shared<TlsStream>(std::move(connection), loop, std::move(rules), true));
}

}  // namespace starling::net
