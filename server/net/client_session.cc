#include "server/net/client_session.h"

#include <algorithm>
#include <utility>

#include "common/tls/channel.h"
#include "server/resp/access/native_permissions.h"
#include "wire/codec.h"
#include "wire/restore.h"
#include "wire/trace_context.h"

namespace starling::net {
namespace {

// For a provisional login. Only a node with --allow-faults obeys the last two.
bool is_harmless(const wire::Command& command) {
  using enum wire::CommandCode;
  return command.code == status || command.code == partition || command.code == heal;
}

// The client library sends it for any user, so a refusal is no sign of misuse.
bool is_probe(const wire::Request& request) {
  return request.commands.size() == 1 && request.commands[0].code == wire::CommandCode::exists &&
         request.commands[0].key == wire::probe_key;
}

replica::RequestId request_id(std::uint32_t serial, std::uint32_t number) {
  return (std::uint64_t{serial} << 32) | number;
}

// Commands on one key. The others ask about the node or move data in bulk.
bool is_ordinary(const wire::Command& command) {
  return command.code < wire::CommandCode::scan && command.code != wire::CommandCode::restore;
}

bool may_write(const wire::Command& command) {
  if (command.code != wire::CommandCode::redis || command.args.empty()) {
    return wire::is_write(command.code);
  }
  const resp::CommandInfo* known = resp::find_command(command.args.front());
  return known == nullptr || !known->has(resp::flag::readonly);
}

std::string refusal(std::uint64_t request, wire::Error error) {
  wire::Response response;
  response.id = request;
  response.results.emplace_back(std::move(error));
  return wire::encode(wire::ClientMessage(std::move(response)));
}

}  // namespace

ClientSession::ClientSession(ClientListener& listener, std::uint32_t serial,
                             std::unique_ptr<Connection> connection)
    : listener_(listener),
      serial_(serial),
      connection_(std::move(connection)),
      since_us_(listener.core_.now_us()),
      load_(listener.load_shedder_) {}

void ClientSession::start() { connection_->start(*this); }

void ClientSession::received(std::string_view bytes) {
  listener_.counters_.client_bytes_received += bytes.size();
  if (state_ == State::greeting && reader_.buffered() == 0) {
    begins_as_tls_ = tls::is_hello(bytes.front());
  }
  load_.received(bytes.size());
  reader_.feed(bytes);
  decode();
  listener_.account(*this);
}

void ClientSession::decode() {
  decode_all();
  if (std::exchange(has_refused_, false) && state_ != State::gone) {
    connection_->flush();  // there may be no tick that would do it
  }
}

void ClientSession::decode_all() {
  while (state_ == State::greeting || state_ == State::open) {
    if (in_flight() >= listener_.limits_.in_flight || listener_.core_.tick_is_full() ||
        has_much_unread() || awaits_disk()) {
      throttled_ = true;
      connection_->pause_reading();
      listener_.flush_after_tick(*this);
      return;
    }
    const auto body = reader_.next();
    if (!body) {
      refuse(Rejection::bad_frame, {wire::ErrorCode::bad_request,
                                    begins_as_tls_ ? "TLS handshake on a plaintext port"
                                                   : std::string(wire::message(body.error()))});
      return;
    }
    if (!*body) {
      return;
    }
    auto message = wire::decode_client(**body);
    if (!message) {
      refuse(Rejection::bad_message,
             {wire::ErrorCode::bad_request, std::string(wire::message(message.error()))});
      return;
    }
    on_message(std::move(*message), (*body)->size() + wire::frame_header_size);
  }
}

void ClientSession::on_message(wire::ClientMessage message, std::size_t bytes) {
  if (auto* hello = std::get_if<wire::ClientHello>(&message);
      hello != nullptr && state_ == State::greeting) {
    on_hello(*hello);
  } else if (auto* request = std::get_if<wire::Request>(&message);
             request != nullptr && state_ == State::open) {
    on_request(std::move(*request), bytes);
  } else {
    refuse(Rejection::bad_message,
           {wire::ErrorCode::bad_request, state_ == State::greeting
                                              ? "the first message must be a ClientHello"
                                              : "after the hello only requests are expected"});
  }
}

void ClientSession::on_hello(const wire::ClientHello& hello) {
  if (hello.protocol != wire::protocol_version) {
    refuse(Rejection::wrong_protocol,
           {wire::ErrorCode::unsupported,
            "this node speaks protocol " + std::to_string(wire::protocol_version) +
                ", the client speaks " + std::to_string(hello.protocol) +
                "; use programs of the same version"});
    return;
  }
  if (listener_.users_ == nullptr) {
    welcome();
  } else {
    log_in(hello);
  }
}

void ClientSession::log_in(const wire::ClientHello& hello) {
  resp::Users& users = listener_.users_->users();
  if (hello.user.empty()) {
    if (users.is_open()) {
      logged_in({users.default_user()});
    } else if (!users.are_known()) {
      logged_in({});
    } else {
      refuse(Rejection::login,
             {wire::ErrorCode::refused,
              "this cluster has users: log in with a name and a password (kvctl --user NAME)"});
    }
    return;
  }
  state_ = State::login;
  connection_->pause_reading();
  users.logins().ask(connection_->remote(), hello.user, hello.password,
                     [&listener = listener_, serial = serial_, user = hello.user,
                      remote = connection_->remote()](const resp::Logins::Result& result) {
                       if (!result.user && listener.users_->users().are_known()) {
                         resp::note_denial(*listener.users_, "auth", "HELLO", user, remote);
                       }
                       const auto found = listener.sessions_.find(serial);
                       if (found != listener.sessions_.end()) {
                         found->second->logged_in(result);
                       }
                     });
}

void ClientSession::logged_in(const resp::Logins::Result& result) {
  const bool had_to_wait = state_ == State::login;
  if (state_ != State::greeting && !had_to_wait) {
    return;
  }
  const resp::Users& users = listener_.users_->users();
  if (!result.user && !users.are_known()) {
    refuse(Rejection::login, {wire::ErrorCode::not_ready, std::string(users.why_unknown())});
    return;
  }
  if (!result.user) {
    refuse(Rejection::login,
           {wire::ErrorCode::refused, result.is_busy
                                          ? "too many logins from this address wait for their check"
                                          : "wrong user or password, or the user is off"});
    return;
  }
  user_ = result.user;
  is_provisional_ = users.is_provisional(user_);
  has_all_rights_ = user_->allows_everything();
  welcome();
  if (had_to_wait) {
    connection_->resume_reading();
    decode();
  }
}

void ClientSession::users_changed() {
  if (!user_ || (state_ != State::open && state_ != State::draining)) {
    return;
  }
  const resp::Users& users = listener_.users_->users();
  const auto before = std::exchange(user_, users.find(user_->name));
  if (!user_ || user_->replaces(*before)) {
    user_.reset();
    refuse(Rejection::login, {wire::ErrorCode::refused, "the user of this connection was removed"});
    return;
  }
  if (is_provisional_ && user_->describe() != before->describe()) {
    refuse(
        Rejection::login,
        {wire::ErrorCode::not_ready,
         "this node is new and has learnt more about the user of this connection; log in again"});
    return;
  }
  is_provisional_ = users.is_provisional(user_);
  has_all_rights_ = user_->allows_everything();
}

void ClientSession::welcome() {
  state_ = State::open;
  reader_.set_max_body(wire::max_frame_body);
  const std::string frame = wire::encode(wire::ClientMessage(listener_.core_.server_hello()));
  listener_.counters_.client_bytes_sent += frame.size();
  connection_->write(frame);
  connection_->flush();
}

void ClientSession::on_request(wire::Request request, std::size_t bytes) {
  if (!std::ranges::all_of(request.commands,
                           [](const auto& command) { return wire::is_known(command.code); })) {
    connection_->write(refusal(request.id, {wire::ErrorCode::unsupported,
                                            "this node does not know a command of the request"}));
    connection_->flush();
    return;
  }
  if (is_provisional_ && !std::ranges::all_of(request.commands, is_harmless)) {
    connection_->write(
        refusal(request.id, {wire::ErrorCode::not_ready,
                             "this node is new and still catching up with the member it joined"}));
    connection_->flush();
    return;
  }
  if (!has_all_rights_) {
    if (auto refused = resp::native_refusal(*user_, request)) {
      if (!is_probe(request)) {
        resp::note_denial(*listener_.users_, refused->reason, std::move(refused->object),
                          user_->name, connection_->remote());
      }
      connection_->write(refusal(request.id, std::move(refused->error)));
      connection_->flush();
      return;
    }
  }
  if (const auto error = why_not_now(request)) {
    connection_->write(refusal(request.id, *error));
    has_refused_ = true;
    return;
  }
  audit(request);
  in_flight_.push_back(++last_request_);
  ++listener_.counters_.client_requests;
  ++listener_.counters_.requests_in_flight;
  std::string trace = listener_.traces_ == nullptr ? std::string() : begin_trace(request);
  request.trace.reset();
  if (request.commands.size() == 1 && request.commands[0].code == wire::CommandCode::pipeline &&
      listener_.redis_ != nullptr) {
    if (!tunnel_) {
      tunnel_ = std::make_unique<RedisTunnel>(listener_.core_, *listener_.redis_, *connection_);
    }
    tunnel_->take(request_id(serial_, last_request_), request.commands[0]);
  }
  listener_.core_.step(replica::ClientRequest{request_id(serial_, last_request_),
                                              std::move(request), std::move(trace)},
                       bytes);
}

// Logs the request before it runs, because its client may be gone when the outcome is known. A
// restore or a read of the log has many requests, and gets one line.
void ClientSession::audit(const wire::Request& request) {
  resp::AccessTools* const tools = user_ ? listener_.users_->options().access_tools : nullptr;
  if (tools == nullptr) {
    return;
  }
  for (const wire::Command& command : request.commands) {
    if (command.code == wire::CommandCode::forget || command.code == wire::CommandCode::shard) {
      constexpr std::size_t longest = 1024;
      std::string action = command.code == wire::CommandCode::shard ? "request to shard"
                           : command.number == 1                    ? "request to forget --force"
                                                                    : "request to forget";
      for (const std::string& name : command.args) {
        action.append(" ").append(name);
      }
      tools->audit(action.substr(0, longest), user_->name, connection_->remote());
    } else if (command.code == wire::CommandCode::raise_format) {
      tools->audit("request to raise-format", user_->name, connection_->remote());
    } else if (command.code == wire::CommandCode::restore &&
               (command.number & wire::restore_dry_run) == 0 &&
               !std::exchange(has_restored_, true)) {
      tools->audit("request to restore", user_->name, connection_->remote());
    } else if (command.code == wire::CommandCode::backup && command.key == "log" &&
               command.args.size() > 1 && !std::exchange(has_read_log_, true)) {
      tools->audit("request to read the log", user_->name, connection_->remote());
    }
  }
}

std::string ClientSession::begin_trace(const wire::Request& request) {
  auto context = request.trace ? wire::parse_traceparent(request.trace->traceparent) : std::nullopt;
  if (context) {
    context->baggage = wire::is_baggage(request.trace->baggage) ? request.trace->baggage : "";
    context->span = request.trace->begins ? 0 : context->span;
  } else if (std::ranges::any_of(request.commands, [](const wire::Command& command) {
               return command.code >= wire::CommandCode::scan;
             })) {
    return {};  // questions about the node begin no traces
  }
  auto traced = listener_.traces_->begin(context ? &*context : nullptr, listener_.core_.now_us());
  if (!traced) {
    return {};
  }
  traced_.push_back({last_request_, resp::native_name(request), std::move(traced)});
  return traced_.back().request->carried;
}

void ClientSession::end_trace(std::uint32_t number, const wire::Response& response) {
  const auto traced = std::ranges::find(traced_, number, &Traced::number);
  if (traced != traced_.end()) {
    const bool failed = std::ranges::any_of(response.results, [](const wire::Result& result) {
      return std::holds_alternative<wire::Error>(result);
    });
    listener_.traces_->end(std::move(traced->request), traced->name, failed);
    traced_.erase(traced);
  }
}

wire::Error pause_error() {
  return {wire::ErrorCode::not_ready,
          "the clients of this node are paused (CLIENT PAUSE); retry later"};
}

// The client library goes to another node after `not_ready`, and slows down after `busy`.
std::optional<wire::Error> ClientSession::why_not_now(const wire::Request& request) {
  if (is_paused(request)) {
    return pause_error();
  }
  if (is_too_late(request)) {
    return wire::Error{wire::ErrorCode::busy,
                       "this node gets more requests than it can serve; retry later"};
  }
  return std::nullopt;
}

// True if CLIENT PAUSE holds for the request. Questions about the node are answered.
bool ClientSession::is_paused(const wire::Request& request) const {
  if (listener_.users_ == nullptr || listener_.users_->pause().until_us == 0) {
    return false;
  }
  const resp::Pause& pause = listener_.users_->pause();
  const std::uint64_t now_us = listener_.core_.now_us();
  return std::ranges::any_of(request.commands, [&](const wire::Command& command) {
    const bool writes = may_write(command);
    return (writes || is_ordinary(command)) && pause.holds(writes, now_us);
  });
}

// True if the node is overloaded and the request has waited for too long to be served.
bool ClientSession::is_too_late(const wire::Request& request) {
  if (!load_.is_shed() || !std::ranges::all_of(request.commands, is_ordinary)) {
    return false;
  }
  const std::uint64_t now_us = listener_.core_.now_us();
  return load_.refuses(now_us - std::min(now_us, connection_->ready_since_us()));
}

void ClientSession::reply(replica::RequestId id, wire::Response response) {
  if (tunnel_ && !tunnel_->complete(id, response)) {
    return;
  }
  const auto number = static_cast<std::uint32_t>(id);
  const auto begin = in_flight_.begin() + static_cast<std::ptrdiff_t>(answered_);
  const auto at =
      std::lower_bound(begin, in_flight_.end(), number, [](std::uint32_t a, std::uint32_t b) {
        return static_cast<std::int32_t>(a - b) < 0;  // correct even if the numbers overflow
      });
  if (at == in_flight_.end() || *at != number) {
    return;
  }
  if (at == begin) {
    ++answered_;  // the usual case: no need to move the other elements
  } else {
    in_flight_.erase(at);
  }
  if (answered_ == in_flight_.size()) {
    in_flight_.clear();
    answered_ = 0;
  } else if (answered_ > 1024 && answered_ > in_flight_.size() / 2) {
    in_flight_.erase(in_flight_.begin(),
                     in_flight_.begin() + static_cast<std::ptrdiff_t>(answered_));
    answered_ = 0;
  }
  --listener_.counters_.requests_in_flight;
  if (!traced_.empty()) {
    end_trace(number, response);
  }
  const std::string frame = wire::encode(wire::ClientMessage(std::move(response)));
  listener_.counters_.client_bytes_sent += frame.size();
  connection_->write(frame);
}

void ClientSession::flush(std::uint64_t now_us) {
  if (state_ == State::gone) {
    return;
  }
  if (load_.wants_sample(now_us)) {
    load_.sample(reader_.buffered(), connection_->unread(), now_us);
  }
  connection_->flush();
  if (state_ == State::gone) {
    return;  // the write failed and ended the session
  }
  resume_tunnel();
  go_on();
}

void ClientSession::resume_tunnel() {
  if (tunnel_ && (state_ == State::open || state_ == State::draining)) {
    tunnel_->resume(user_);
  }
}

// Decodes the requests that had to wait, unless they have to wait on.
void ClientSession::go_on() {
  if (has_much_unread()) {
    connection_->call_when_sent();
  } else if (throttled_ && in_flight() <= listener_.limits_.in_flight / 2 && !awaits_disk()) {
    throttled_ = false;
    decode();
    if (!throttled_ && (state_ == State::greeting || state_ == State::open)) {
      connection_->resume_reading();
    }
  }
  leave_when_answered();
  listener_.account(*this);
}

// Later requests must not overtake one that waits for the disk.
bool ClientSession::awaits_disk() const {
  return in_flight() > 0 && listener_.core_.is_fetching(request_id(serial_, last_request_));
}

bool ClientSession::has_much_unread() const {
  return connection_->unsent() > listener_.limits_.unsent;
}

// True if the client has read none of its many replies for too long. Called once a second.
bool ClientSession::reads_nothing(std::uint64_t now_us) {
  const std::size_t unsent = connection_->unsent();
  if (unsent != std::exchange(unsent_at_sweep_, unsent) || !has_much_unread()) {
    read_us_ = now_us;
  }
  return now_us >= read_us_ + listener_.limits_.unread_us;
}

// The client has closed its sending side. Its open requests are still answered.
void ClientSession::ended() {
  if (tunnel_) {  // its wait may never end
    go();
    return;
  }
  if ((state_ == State::open || state_ == State::draining) && in_flight() > 0) {
    state_ = State::draining;
    return;
  }
  if (connection_->unsent() > 0 && state_ != State::leaving) {
    leave();
    return;
  }
  go();
}

void ClientSession::broken() { go(); }

void ClientSession::refuse(Rejection reason, wire::Error error) {
  listener_.rejections_.note(Port::client, reason, connection_->remote(), error.message);
  connection_->write(refusal(0, std::move(error)));
  leave();
}

void ClientSession::drain() {
  if (state_ == State::greeting || state_ == State::open) {
    state_ = State::draining;
    leave_when_answered();
  }
}

void ClientSession::leave_when_answered() {
  if (state_ == State::draining && in_flight() == 0) {
    leave();
  }
}

void ClientSession::leave() {
  forget_requests();
  state_ = State::leaving;
  since_us_ = listener_.core_.now_us();
  if (listener_.lingering_ >= listener_.limits_.lingering && !listener_.draining_) {
    connection_->flush();
    go();
    return;
  }
  lingers_ = true;
  ++listener_.lingering_;
  connection_->finish();
}

void ClientSession::cut_off(Rejection reason, std::string_view detail) {
  listener_.rejections_.note(Port::client, reason, connection_->remote(), detail);
  go();
}

void ClientSession::sweep(std::uint64_t now_us) {
  resume_tunnel();
  if (state_ == State::greeting && now_us >= since_us_ + listener_.limits_.hello_us) {
    refuse(Rejection::no_hello, {wire::ErrorCode::timeout, "no ClientHello came in time"});
  } else if (state_ == State::leaving && now_us >= since_us_ + listener_.limits_.linger_us) {
    go();
  } else if (reads_nothing(now_us)) {
    cut_off(Rejection::slow_reader, "it does not read the replies to its requests");
  }
}

void ClientSession::forget_requests() {
  if (tunnel_) {
    tunnel_->close();
  }
  if (in_flight() == 0) {
    return;
  }
  replica::ClientGone gone;
  for (std::size_t i = answered_; i < in_flight_.size(); ++i) {
    gone.ids.push_back(request_id(serial_, in_flight_[i]));
  }
  listener_.counters_.requests_in_flight -= gone.ids.size();
  in_flight_.clear();
  traced_.clear();
  answered_ = 0;
  listener_.core_.step(std::move(gone), 0);
}

void ClientSession::go() {
  if (state_ == State::gone) {
    return;
  }
  forget_requests();
  state_ = State::gone;
  if (lingers_) {
    --listener_.lingering_;
  }
  connection_->close();
  listener_.remove(*this);
}

}  // namespace starling::net
