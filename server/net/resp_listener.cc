#include "server/net/resp_listener.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/resp/session/session.h"

namespace starling::net {

namespace {

constexpr std::size_t tick_bytes = 1u << 20;  // reply bytes of a tick; the last reply may exceed it

// A client with more unsent reply bytes has to wait with its commands.
std::size_t max_unread(std::size_t unsent, std::size_t max_reply_bytes) {
  return unsent - std::min(unsent, max_reply_bytes + tick_bytes);
}

Port port_of(const Translator* translator) {
  return translator != nullptr ? Port::rest : Port::resp;
}

}  // namespace

// A Redis client: its socket and its session.
class RespConnection final : public ConnectionHandler, public ReadBatch::Client {
 public:
  RespConnection(RespListener& listener, std::unique_ptr<Connection> connection,
                 Translator* translator)
      : listener_(listener),
        connection_(std::move(connection)),
        translator_(translator),
        session_(listener.server_, connection_->remote(), connection_->local()) {}

  [[nodiscard]] std::uint64_t id() const { return session_.id(); }
  [[nodiscard]] bool gone() const { return state_ == State::gone; }
  [[nodiscard]] std::size_t held() const {
    return session_.memory_bytes() + connection_->unsent() +
           (translator_ != nullptr ? translator_->memory_bytes() : 0);
  }
  std::size_t held_noted = 0;
  void trim_buffers() { session_.trim_buffers(); }

  void start(std::shared_ptr<const resp::User> user) {
    if (user) {
      session_.auth().log_in(std::move(user));
    }
    if (translator_ != nullptr) {
      translator_->attach(session_);
    }
    connection_->start(*this);
  }
  [[nodiscard]] bool awaits_shutdown() const { return session_.client.awaits_shutdown; }
  [[nodiscard]] bool sends_last_replies() const {
    return awaits_shutdown() && connection_->unsent() > 0;
  }
  [[nodiscard]] std::unique_ptr<Connection> take_connection() { return std::move(connection_); }

  void refuse(Rejection reason, std::string_view error) {
    listener_.rejections_.note(port_of(translator_), reason, connection_->remote(), error);
    session_.reply().error(error);
    send();
    leave();
  }

  void received(std::string_view bytes) override {
    if (state_ != State::open) {
      return;
    }
    listener_.counters_.resp_bytes_received += bytes.size();
    ++listener_.counters_.resp_reads;
    progress_us_ = now();
    session_.load().received(bytes.size());
    ready_since_us_ = connection_->ready_since_us();
    session_.input().append(bytes);
    listener_.add_to_batch(*this, bytes.size());
  }

  [[nodiscard]] const resp::Session& session() const override { return session_; }

  void serve() override {
    session_.serve_input(ready_since_us_);
    if (translator_ != nullptr) {
      translator_->served();
    }
    if (session_.is_blocked() && session_.input().size() >= max_ahead()) {
      connection_->pause_reading();  // further commands wait in the socket
      hold_back();
    }
    listener_.account(*this);
  }

  void ended() override {
    // The client has closed its sending side. Its commands are still answered, at the end of the
    // tick.
    other_side_ended_ = true;
    hung_up();
    if (state_ == State::open) {
      state_ = State::draining;
      session_.schedule_flush();
    } else {
      go();
    }
  }

  // Disconnects a client that waits in a blocking command such as BLPOP. Otherwise the command
  // could later pop an element for a client that is gone.
  void hung_up() override {
    run_last_requests();
    if (session_.hang_up()) {
      go();
    }
  }

  void sent_all() override {
    took_us_ = now();
    hold_back();
  }

  void broken() override {
    run_last_requests();
    go();
  }
  void abandoned() override { cut_off(Rejection::abandoned, abandoned_text); }
  [[nodiscard]] bool serves_client() const override { return true; }

  [[nodiscard]] bool waits() const { return session_.blocked().shows_as_blocked(); }
  // True while a writing command still runs for a client that has disconnected.
  [[nodiscard]] bool works() const { return session_.runs_long_command(); }
  [[nodiscard]] bool has_unfinished_write() const { return session_.has_unfinished_write(); }
  // True while the client takes in a large reply, which may have the only copy of a popped job.
  // The kernel takes more only after the client has read a third of the socket's buffer of 4 MB.
  [[nodiscard]] bool is_sending() {
    constexpr std::uint64_t max_pause_us = 10'000'000;
    const std::size_t unsent = session_.output().size() + connection_->unsent();
    if (std::exchange(unsent_at_progress_, unsent) != unsent) {
      sent_us_ = now();
    }
    return unsent > 0 && now() < sent_us_ + max_pause_us;
  }

  // `now_us`: the end of the tick; 0: not at the end of one.
  void flush(std::uint64_t now_us = 0) {
    if (state_ == State::gone) {
      return;
    }
    // Without a reply, the rest of a large request is all that the client sends.
    if (now_us != 0 && !session_.output().empty()) {
      sample_backlog(now_us);
    }
    send();
    if (state_ == State::gone) {
      return;  // the write failed and ended the connection
    }
    if (connection_->is_reset()) {
      session_.lose_replies();
    }
    constexpr std::size_t max_before_login = 16 << 10;
    if (session_.auth().needs_login() && connection_->unsent() > max_before_login) {
      cut_off(Rejection::slow_reader, "it has to log in, and does not read");
      return;
    }
    if (session_.blocked().has_backpressure() && connection_->unsent() > listener_.limits_.unsent) {
      cut_off(Rejection::slow_reader, "it does not read what it has subscribed to");
      return;
    }
    hold_back();
    if ((state_ == State::open && session_.closing()) ||
        (state_ == State::draining && !session_.is_blocked())) {
      note_offence();
      leave();
    }
    if (!session_.is_blocked() || session_.input().size() < max_ahead()) {
      connection_->resume_reading();
    }
    listener_.account(*this);
  }

  void drain() {
    if (session_.hang_up()) {
      go();
    } else if (state_ == State::open) {
      state_ = State::draining;
      flush();
    }
  }

  void cut_off(Rejection reason, std::string_view detail) {
    listener_.rejections_.note(port_of(translator_), reason, connection_->remote(), detail);
    go();
  }

  void sweep() {
    if (state_ == State::leaving && now() >= leaving_since_us_ + listener_.limits_.linger_us &&
        !is_sending()) {
      go();
    } else if (state_ == State::open && session_.input().size() > 0 && !session_.is_blocked() &&
               now() >= progress_us_ + listener_.limits_.partial_us) {
      cut_off(Rejection::slow_sender, "a request was begun and not finished");
    } else if (state_ == State::open && translator_ == nullptr && session_.auth().needs_login() &&
               !session_.is_blocked() &&
               now() >= session_.connected_us() + listener_.limits_.login_us) {
      cut_off(Rejection::no_hello, "no login came in time");
    } else if (reads_nothing()) {
      cut_off(Rejection::slow_reader, "it does not read the replies to its commands");
    } else {
      if (session_.is_blocked() && !session_.blocked().is_open_ended() &&
          !session_.blocked().has_backpressure()) {
        sample_backlog(now());  // with slow commands a client gets no reply for seconds
      }
      hold_back();
      trim_buffers();
      listener_.account(*this);
    }
  }

  void go() {
    if (state_ == State::gone) {
      return;
    }
    state_ = State::gone;
    session_.client_gone();
    if (lingers_) {
      --listener_.lingering_;
    }
    if (!awaits_shutdown()) {
      connection_->close();
    }
    listener_.remove(*this);
  }

 private:
  enum class State : std::uint8_t {
    open,
    draining,  // runs no more commands, sends the replies of finished ones
    leaving,   // has written its last reply
    gone
  };

  [[nodiscard]] std::uint64_t now() const { return listener_.backend_.now().monotonic_us; }

  void sample_backlog(std::uint64_t now_us) {
    if (session_.load().wants_sample(now_us)) {
      session_.load().sample(session_.input().size(), connection_->unread(), now_us);
    }
  }

  // The end of a connection must not overtake its requests. With TLS one read may bring both.
  void run_last_requests() {
    if (listener_.batch_.has(*this)) {
      listener_.run_batch();
    }
  }

  // The number of bytes to read ahead while a command waits. Some clients send their whole pipeline
  // before they read a reply; they would deadlock if we stopped reading. Behind a blocking command
  // such as BLPOP the next one is then already here. So clients that wait for an element are served
  // in the order of their requests, not in the order in which we read the sockets. And strong
  // commands that have gathered go to the leader together.
  [[nodiscard]] std::size_t max_ahead() const {
    constexpr std::size_t of_waiting = 64 << 10;
    return session_.blocked().has_backpressure() ? listener_.limits_.unsent
           : session_.blocked().is_open_ended() || !session_.blocked().shows_as_blocked()
               ? of_waiting
               : 0;
  }

  // Back-pressure: delays the next commands until the client has read enough of its replies. A
  // client that has sent as much as we read ahead may not read before we take more, so it gets more
  // room.
  void hold_back() {
    const std::size_t limit = listener_.limits_.unsent;
    const std::size_t max = session_.input().size() >= limit ? 2 * limit : listener_.max_unread_;
    const auto has_much = [&] { return connection_->unsent() > max; };
    if (has_much()) {
      took_us_ = session_.blocked().has_backpressure() ? took_us_ : now();
      connection_->call_when_sent();
    }
    session_.set_backpressure(has_much());
  }

  // True if the client has read no replies for too long. Called once a second.
  [[nodiscard]] bool reads_nothing() {
    const std::size_t unsent = connection_->unsent();
    if (!session_.blocked().has_backpressure() || unsent < std::exchange(unsent_before_, unsent)) {
      took_us_ = now();
    }
    return now() >= took_us_ + listener_.limits_.partial_us;
  }

  // The only place that passes bytes to the socket, because the socket sends them without a
  // `flush`.
  void send() {
    std::string& output = session_.output();
    if (!output.empty()) {
      listener_.counters_.resp_bytes_sent += output.size();
      ++listener_.counters_.resp_writes;
    }
    connection_->send(output);
  }

  void note_offence() {
    const auto note = [this](Rejection reason, std::string_view detail) {
      listener_.rejections_.note(port_of(translator_), reason, connection_->remote(), detail);
    };
    switch (session_.protocol_error()) {
      case resp::ProtocolError::none:
        break;
      case resp::ProtocolError::malformed:
        note(Rejection::bad_frame, "this is not Redis's protocol");
        break;
      case resp::ProtocolError::http:
        note(Rejection::wrong_protocol,
             "this is HTTP, perhaps of a browser that was made to attack; the HTTP port is --http");
        break;
      case resp::ProtocolError::tls:
        note(Rejection::wrong_protocol, "TLS handshake on a plaintext port");
        break;
    }
  }

  void leave() {
    state_ = State::leaving;
    leaving_since_us_ = now();
    // The client no longer counts as a subscriber or as a tracked client, although it may linger.
    session_.close();
    listener_.server_.pubsub().leave(session_);
    listener_.server_.client_tracking().stop(session_);
    if (awaits_shutdown() || (other_side_ended_ && connection_->unsent() == 0)) {
      go();
      return;
    }
    if (listener_.lingering_ >= listener_.limits_.lingering && !listener_.draining_) {
      go();
      return;
    }
    lingers_ = true;
    ++listener_.lingering_;
    connection_->finish();
  }

  RespListener& listener_;
  std::unique_ptr<Connection> connection_;
  Translator* translator_;  // `connection_`, if its client speaks HTTP; otherwise null
  resp::Session session_;
  State state_ = State::open;
  bool lingers_ = false;  // included in the listener's lingering_
  bool other_side_ended_ = false;
  std::uint64_t leaving_since_us_ = 0;
  std::uint64_t ready_since_us_ = 0;  // of the latest input
  std::uint64_t progress_us_ = 0;     // when the client last sent bytes
  std::uint64_t took_us_ = 0;         // when the client last read replies
  std::size_t unsent_before_ = 0;
  std::uint64_t sent_us_ = 0;  // when `is_sending` last saw progress
  std::size_t unsent_at_progress_ = 0;
};

RespListener::RespListener(resp::Backend& backend, const resp::Options& options,
                           const Limits& limits, ShellCounters& counters, Rejections& rejections)
    : backend_(backend),
      server_(backend, options),
      limits_(limits),
      max_unread_(max_unread(limits.unsent, options.max_reply_bytes)),
      counters_(counters),
      rejections_(rejections) {}

RespListener::~RespListener() = default;

void RespListener::change_limits(std::size_t clients, std::size_t unsent) {
  limits_.clients = clients;
  limits_.unsent = unsent;
  server_.change_limits(clients, resp::Options::max_reply_of(unsent));
  max_unread_ = max_unread(unsent, server_.options().max_reply_bytes);
}

void RespListener::accept(std::unique_ptr<Connection> connection,
                          std::shared_ptr<const resp::User> user) {
  admit(std::move(connection), nullptr, std::move(user));
}

void RespListener::accept_translated(std::unique_ptr<Translator> translator) {
  Translator* const same = translator.get();
  admit(std::move(translator), same, nullptr);
}

void RespListener::admit(std::unique_ptr<Connection> connection, Translator* translator,
                         std::shared_ptr<const resp::User> user) {
  ++counters_.resp_clients_accepted;
  const bool full = connections_.size() - lingering_ >= limits_.clients;
  if (draining_ || (full && lingering_ >= limits_.lingering)) {
    if (full) {
      rejections_.note(port_of(translator), Rejection::too_many, connection->remote());
    }
    return;
  }
  server_.users().refresh();
  auto owned = std::make_unique<RespConnection>(*this, std::move(connection), translator);
  RespConnection& accepted = *owned;
  connections_.emplace(accepted.id(), std::move(owned));
  counters_.resp_clients = connections_.size();
  accepted.start(std::move(user));
  if (full) {
    accepted.refuse(Rejection::too_many, "ERR max number of clients reached");
  }
}

void RespListener::add_to_batch(RespConnection& connection, std::size_t bytes) {
  batch_.add(connection, bytes);
  if (batch_.is_full()) {
    run_batch();
  } else {
    backend_.want_tick(0);
  }
}

void RespListener::run_batch() { batch_.run(backend_.replica()); }

void RespListener::flush() {
  server_.pubsub().deliver_from_peers();
  server_.key_events().notify_changes();
  const std::uint64_t now_us = backend_.now().monotonic_us;
  server_.load_shedder().end_tick(now_us);
  for (resp::Session* session : server_.take_sessions_to_flush()) {
    if (const auto found = connections_.find(session->id()); found != connections_.end()) {
      found->second->flush(now_us);
    }
  }
  bury();
  server_.resume();
  counters_.resp_commands = server_.commands_processed;
  counters_.resp_commands_shed = server_.load_shedder().refused();
}

void RespListener::sweep() {
  run_batch();
  bury();
  server_.cluster_watch().look();
  server_.sentinel().sweep();
  for (RespConnection* connection : all()) {
    connection->sweep();  // a removed connection stays in the graveyard
  }
  server_.resume();
}

bool RespListener::empty() const {
  return connections_.empty() && std::ranges::none_of(graveyard_, [](const auto& connection) {
           return connection->works() || connection->sends_last_replies();
         });
}

bool RespListener::owes_replies() {
  const auto owes = [](const auto& one) {
    return one.second->has_unfinished_write() || one.second->is_sending();
  };
  return std::ranges::any_of(connections_, owes) ||
         std::ranges::any_of(graveyard_, &RespConnection::has_unfinished_write);
}

std::uint64_t RespListener::waiting() const {
  return static_cast<std::uint64_t>(
      std::ranges::count_if(connections_, [](const auto& entry) { return entry.second->waits(); }));
}

void RespListener::bury() {
  std::erase_if(graveyard_, [](const auto& connection) {
    return !connection->works() && !connection->awaits_shutdown();
  });
}

std::vector<std::unique_ptr<Connection>> RespListener::take_shutdown_callers() {
  std::vector<std::unique_ptr<Connection>> callers;
  for (const auto& connection : std::exchange(graveyard_, {})) {
    if (connection->awaits_shutdown()) {
      callers.push_back(connection->take_connection());
    }
  }
  return callers;
}

void RespListener::drain() {
  draining_ = true;
  for (RespConnection* connection : all()) {
    batch_.remove(*connection);  // as if its requests were still in the socket
    connection->drain();
  }
}

std::vector<RespConnection*> RespListener::all() const {
  std::vector<RespConnection*> all;
  all.reserve(connections_.size());
  for (const auto& [id, connection] : connections_) {
    all.push_back(connection.get());
  }
  return all;
}

void RespListener::remove(RespConnection& connection) {
  batch_.remove(connection);
  held_ -= connection.held_noted;
  connection.held_noted = 0;
  const auto found = connections_.find(connection.id());
  graveyard_.push_back(std::move(found->second));
  connections_.erase(found);
  counters_.resp_clients = connections_.size();
  counters_.resp_buffered_bytes = held_;
}

void RespListener::note_held(RespConnection& connection) {
  const std::size_t bytes = connection.held();
  held_ += bytes - std::exchange(connection.held_noted, bytes);
}

void RespListener::account(RespConnection& connection) {
  if (connection.gone()) {
    return;
  }
  note_held(connection);
  if (held_ > limits_.held) {  // nobody is disconnected for room that is unused
    for (const auto& [id, other] : connections_) {
      other->trim_buffers();
      note_held(*other);
    }
  }
  while (held_ > limits_.held && !connections_.empty()) {
    const auto largest = std::ranges::max_element(
        connections_, {}, [](const auto& entry) { return entry.second->held_noted; });
    largest->second->cut_off(
        Rejection::memory,
        "it had the largest buffers when those of all clients exceeded the limit");
  }
  counters_.resp_buffered_bytes = held_;
}

}  // namespace starling::net
