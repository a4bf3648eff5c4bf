#include "server/net/peer_listener.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/tls/channel.h"
#include "server/net/link_compression.h"
#include "server/net/send_queue.h"
#include "wire/codec.h"

namespace starling::net {

// One connection to another node.
class PeerListener::Session final : public ConnectionHandler {
 public:
  Session(PeerListener& listener, replica::ConnectionId id, std::unique_ptr<Connection> connection)
      : listener_(listener),
        id_(id),
        connection_(std::move(connection)),
        since_us_(listener.core_.now_us()) {}

  [[nodiscard]] replica::ConnectionId id() const { return id_; }
  [[nodiscard]] std::size_t unsent() const { return uncompressed_.size() + connection_->unsent(); }

  void start() { connection_->start(*this); }

  void send(const wire::PeerMessage& message) {
    if (const auto* push = std::get_if<wire::Push>(&message)) {
      const auto& frame = listener_.frame_of(*push);
      if (compressor_) {
        uncompressed_.share(frame);
        return;
      }
      listener_.counters_.peer_bytes_sent += frame->size();
      connection_->share(frame);
      return;
    }
    std::string frame = wire::encode(message);
    if (compressor_) {
      uncompressed_.take(std::move(frame));
      return;
    }
    listener_.counters_.peer_bytes_sent += frame.size();
    connection_->hand_over(frame);
    if (std::holds_alternative<wire::Compressed>(message)) {
      compressor_.emplace();
      listener_.unfinished_.insert(id_);  // compressed input may have waited for this
    }
  }

  void flush() {
    compress();
    connection_->flush();
    if (state_ == State::leaving && uncompressed_.empty()) {
      connection_->finish();
    } else if (state_ != State::gone && unsent() > listener_.limits_.unsent) {
      turn_away(Rejection::slow_reader, "it does not read what it gave credit for");
    }
  }

  void resume() {
    decompress();
    flush();
  }

  // Called by the core, which needs no report of the end.
  void finish() {
    state_ = State::leaving;
    since_us_ = listener_.core_.now_us();
    flush();
  }

  void sweep(std::uint64_t now_us) {
    if (report_.plain_bytes > 0) {
      listener_.core_.step(std::exchange(report_, {id_}), 0);
    }
    if (state_ == State::greeting && now_us >= since_us_ + listener_.limits_.hello_us) {
      turn_away(Rejection::no_hello, "no Hello came in time");
    } else if (state_ == State::leaving && now_us >= since_us_ + listener_.limits_.linger_us) {
      go();
    }
  }

  // Also reads while the tick is full (R1.4). Otherwise clients that send without a pause would
  // keep the entries of peers away. There are few peers, and each turn reads a bounded number of
  // bytes from one.
  void received(std::string_view bytes) override {
    listener_.counters_.peer_bytes_received += bytes.size();
    if (state_ == State::greeting && reader_.buffered() == 0) {
      begins_as_tls_ = tls::is_hello(bytes.front());
    }
    if (!is_reading()) {
      return;
    }
    if (compressed_input_) {
      compressed_input_->append(bytes);
      partly_heard();  // zstd returns nothing of a block before its last byte
    } else {
      reader_.feed(bytes);
      read_frames();
    }
    decompress();
  }

  void ended() override { go(); }
  void broken() override { go(std::string(connection_->failure())); }

 private:
  enum class State : std::uint8_t { greeting, open, leaving, gone };
  // The plain bytes that a connection may still process in one tick.
  struct Budget {
    std::uint64_t tick = 0;
    std::size_t to_compress = 256u << 10;
    std::size_t to_decompress = 1u << 20;
  };

  [[nodiscard]] bool is_reading() const {
    return state_ == State::greeting || state_ == State::open;
  }

  [[nodiscard]] Budget& budget() {
    if (budget_.tick != listener_.ticks_) {
      budget_ = {.tick = listener_.ticks_};
    }
    return budget_;
  }

  void compress() {
    if (!compressor_ || state_ == State::gone) {
      return;
    }
    std::string output;
    for (std::size_t& left = budget().to_compress; left > 0 && !uncompressed_.empty();) {
      std::array<iovec, 1> room{};
      const iovec front = uncompressed_.front(room).front();
      const std::size_t size = std::min(front.iov_len, left);
      const bool is_last = size == left || size == uncompressed_.size();
      if (const auto done = compressor_->compress({static_cast<const char*>(front.iov_base), size},
                                                  is_last, output);
          !done) {
        go(done.error().message);
        return;
      }
      uncompressed_.drop_front(size);
      left -= size;
      report_.plain_bytes += size;
    }
    report_.compressed_bytes += output.size();
    listener_.counters_.peer_bytes_sent += output.size();
    connection_->hand_over(output);
    if (!uncompressed_.empty()) {
      listener_.continue_in_next_tick(id_);
    }
  }

  // The socket is read only while no input waits here. The decoder takes memory, so it begins only
  // when the core has accepted the Hello of the peer, and has sent Compressed, too.
  void decompress() {
    if (!compressed_input_ || !is_reading()) {
      return;
    }
    if (!compressor_) {
      connection_->pause_reading();
      return;
    }
    if (!decompressor_) {
      decompressor_.emplace();
    }
    decompressor_->feed(*compressed_input_);
    compressed_input_->clear();
    for (std::size_t& left = budget().to_decompress; is_reading();) {
      if (left == 0) {
        connection_->pause_reading();
        listener_.continue_in_next_tick(id_);
        return;
      }
      const auto plain = decompressor_->next();
      if (!plain) {
        turn_away(Rejection::bad_frame, plain.error().message);
      } else if (plain->empty()) {
        connection_->resume_reading();
        return;
      } else {
        left -= std::min(left, plain->size());
        reader_.feed(*plain);
        read_frames();
      }
    }
  }

  void read_frames() {
    while (is_reading()) {
      const auto body = reader_.next();
      if (!body) {
        turn_away(Rejection::bad_frame, begins_as_tls_ ? "TLS handshake on a plaintext port"
                                                       : wire::message(body.error()));
        return;
      }
      if (!*body) {
        partly_heard();
        return;
      }
      heard_us_ = 0;
      const std::size_t size = (*body)->size() + wire::frame_header_size;
      auto message = wire::decode_peer(**body);
      if (!message) {
        turn_away(Rejection::bad_message, wire::message(message.error()));
        return;
      }
      if (state_ == State::greeting) {
        greeted(*message);
      }
      if (std::holds_alternative<wire::Compressed>(*message)) {
        if (!std::exchange(may_begin_compression_, false)) {
          turn_away(Rejection::bad_message, "it begins to compress without an offer in its Hello");
          return;
        }
        compressed_input_ = reader_.take_rest();
      }
      listener_.core_.step(replica::PeerReceived{id_, std::move(*message), size}, size);
    }
  }

  // While a long message arrives, tells the core once a second that the peer is alive.
  void partly_heard() {
    const std::uint64_t now = listener_.core_.now_us();
    if (heard_us_ == 0) {
      heard_us_ = now;
    } else if (state_ == State::open && now >= heard_us_ + 1'000'000) {
      heard_us_ = now;
      listener_.core_.step(replica::PeerHeard{id_}, 0);
    }
  }

  // The core checks the content of a hello and answers errors with a Goodbye.
  void greeted(const wire::PeerMessage& message) {
    const auto* const hello = std::get_if<wire::Hello>(&message);
    may_begin_compression_ = hello != nullptr && hello->wants_zstd;
    if (hello != nullptr || std::holds_alternative<wire::Guest>(message)) {
      state_ = State::open;
      reader_.set_max_body(wire::max_frame_body);
    }
  }

  void turn_away(Rejection reason, std::string_view detail) {
    listener_.rejections_.note(Port::peer, reason, connection_->remote(), detail);
    go(std::string(detail));
  }

  void go(std::string why = {}) {
    const State before = std::exchange(state_, State::gone);
    if (before == State::gone) {
      return;
    }
    connection_->close();
    if (before != State::leaving) {
      listener_.core_.step(replica::PeerClosed{id_, std::move(why)}, 0);
    }
    listener_.remove(*this);
  }

  PeerListener& listener_;
  replica::ConnectionId id_;
  std::unique_ptr<Connection> connection_;
  wire::FrameReader reader_{wire::max_peer_hello_body, /*max_reserved=*/8u << 20};
  State state_ = State::greeting;
  std::uint64_t since_us_;
  bool begins_as_tls_ = false;
  std::uint64_t heard_us_ = 0;  // when the core last heard of the message that is arriving

  bool may_begin_compression_ = false;           // the peer has offered it, and has not begun yet
  std::optional<std::string> compressed_input_;  // set from the peer's Compressed on
  std::optional<LinkDecompressor> decompressor_;
  std::optional<LinkCompressor> compressor_;
  SendQueue uncompressed_;
  Budget budget_;
  replica::PeerCompressed report_{id_};
};

PeerListener::PeerListener(Core& core, Limits limits, ShellCounters& counters,
                           Rejections& rejections)
    : core_(core), limits_(limits), counters_(counters), rejections_(rejections) {}

PeerListener::~PeerListener() = default;

void PeerListener::accept(std::unique_ptr<Connection> connection) {
  ++counters_.peers_accepted;
  if (sessions_.size() >= limits_.connections) {
    rejections_.note(Port::peer, Rejection::too_many, connection->remote());
    return;
  }
  add(std::move(connection), std::nullopt);
}

void PeerListener::dialed(replica::DialId dial, std::unique_ptr<Connection> connection) {
  ++counters_.peers_dialed;
  add(std::move(connection), dial);
}

void PeerListener::add(std::unique_ptr<Connection> connection,
                       std::optional<replica::DialId> dial) {
  const replica::ConnectionId id = ++last_id_;
  auto owned = std::make_unique<Session>(*this, id, std::move(connection));
  Session& session = *owned;
  sessions_.emplace(id, std::move(owned));
  counters_.peers = sessions_.size();
  core_.step(replica::PeerConnected{id, dial}, 0);
  session.start();
}

void PeerListener::send(const replica::Send& send) {
  const auto found = sessions_.find(send.connection);
  if (found == sessions_.end()) {
    return;  // the core will hear that the connection has ended
  }
  found->second->send(send.message);
  // Send it before a client reads that it is subscribed, so that the client gets every message that
  // is published from then on.
  if (std::holds_alternative<wire::Interest>(send.message)) {
    found->second->flush();
    return;
  }
  if (written_.empty() || written_.back() != send.connection) {
    written_.push_back(send.connection);
  }
}

// A dot names one op for ever (R1.2), so runs with the same dots have the same bytes.
const std::shared_ptr<const std::string>& PeerListener::frame_of(const wire::Push& push) {
  const auto& [run, answers_pull, ack_may_wait, has_format_2] = push;
  auto& frame =
      push_frames_[{run.origin, run.first, run.last, answers_pull, ack_may_wait, has_format_2}];
  if (frame == nullptr) {
    frame = std::make_shared<const std::string>(wire::encode(push));
  }
  return frame;
}

void PeerListener::close(replica::Close close) {
  if (const auto found = sessions_.find(close.connection); found != sessions_.end()) {
    found->second->finish();
  }
}

void PeerListener::flush() {
  for (const replica::ConnectionId id : std::exchange(written_, {})) {
    if (const auto found = sessions_.find(id); found != sessions_.end()) {
      found->second->flush();
    }
  }
  for (const replica::ConnectionId id : std::exchange(unfinished_, {})) {
    if (const auto found = sessions_.find(id); found != sessions_.end()) {
      found->second->resume();
    }
  }
  ++ticks_;
  push_frames_.clear();
  graveyard_.clear();
}

void PeerListener::continue_in_next_tick(replica::ConnectionId id) {
  unfinished_.insert(id);
  core_.step(replica::TickRequested{}, 0);
}

void PeerListener::sweep() {
  graveyard_.clear();
  const std::uint64_t now = core_.now_us();
  std::vector<Session*> all;
  std::size_t unsent = 0;
  for (const auto& [id, session] : sessions_) {
    all.push_back(session.get());
    unsent += session->unsent();
  }
  counters_.peer_buffered_bytes = unsent;
  for (Session* session : all) {
    session->sweep(now);
  }
}

void PeerListener::remove(Session& session) {
  const auto found = sessions_.find(session.id());
  graveyard_.push_back(std::move(found->second));
  sessions_.erase(found);
  counters_.peers = sessions_.size();
}

}  // namespace starling::net
