// The connection of an Engine: addresses, handshake, answers, and the way to the next node.
#include <algorithm>

#include <asio/connect.hpp>
#include <asio/redirect_error.hpp>
#include <asio/use_awaitable.hpp>

#include "client/src/convert.h"
#include "client/src/engine.h"
#include "wire/codec.h"

namespace starling {
namespace {

using namespace std::chrono_literals;

struct HostAndPort {
  std::string host;
  std::string port;
};

bool has_port(const std::string& address) {
  const auto colon = address.rfind(':');
  const auto bracket = address.rfind(']');
  return colon != std::string::npos && (bracket == std::string::npos || colon > bracket);
}

// "host", "host:port", "[v6]:port"
HostAndPort split_address(const std::string& address) {
  HostAndPort parts{address, std::string(default_port)};
  if (has_port(address)) {
    const auto colon = address.rfind(':');
    parts = {address.substr(0, colon), address.substr(colon + 1)};
  }
  if (parts.host.size() >= 2 && parts.host.front() == '[' && parts.host.back() == ']') {
    parts.host = parts.host.substr(1, parts.host.size() - 2);
  }
  return parts;
}

// The error that a node sends instead of its hello when it rejects a client.
std::optional<Error> refusal_in(const wire::ClientMessage& message) {
  const auto* response = std::get_if<wire::Response>(&message);
  if (response == nullptr || response->results.empty()) {
    return std::nullopt;
  }
  const auto* error = std::get_if<wire::Error>(&response->results.front());
  return error == nullptr ? std::nullopt : std::optional(from_wire(*error));
}

Error cannot_connect(const std::string& address, const std::string& why) {
  return {ErrorCode::unreachable, "cannot connect to " + address + ": " + why};
}

Error tls_setup_error(const std::string& why) {
  return {
      .code = ErrorCode::unreachable, .message = "TLS: " + why, .reason = ErrorReason::tls_failed};
}

}  // namespace

bool is_callable(const std::string& address) {
  const HostAndPort parts = split_address(address);
  return !parts.host.empty() && parts.host != "0.0.0.0" && parts.host != "::" && parts.port != "0";
}

asio::awaitable<void> Engine::run() {
  while (!closed_) {
    if (calls_.empty()) {
      idle_ = true;
      co_await pause(24h);
      idle_ = false;
      continue;
    }
    attempting_ = true;
    std::optional<Error> failed = co_await connect();
    attempting_ = false;
    guard_.cancel();
    if (!failed && !closed_) {
      pump();
      Error why = co_await receive();
      if (closed_) {
        co_return;  // the client ended the connection, so the endpoint did not fail
      }
      connection_lost(why);
      if (!served_) {
        failed = std::move(why);
      }
    }
    if (failed && !closed_) {
      const auto wait = attempt_failed(*failed);
      if (wait > Clock::duration::zero() && !calls_.empty()) {
        co_await pause(wait);
      }
    }
  }
}

std::string Engine::address() const {
  const std::string& given = endpoints_.address(current_);
  return has_port(given) ? given : given + ":" + std::string(default_port);
}

asio::awaitable<void> Engine::pause(Clock::duration time) {
  asio::error_code ignored;
  pause_timer_.expires_after(time);
  co_await pause_timer_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
}

asio::awaitable<std::optional<Error>> Engine::connect() {
  const std::string address = this->address();
  begin_attempt(address);
  if (auto failed = co_await dial(address)) {
    co_return failed;
  }
  asio::error_code ignored;
  socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
  accepted_ = true;
  if (options_.tls) {
    const HostAndPort target = split_address(address);
    if (auto failed = co_await secure(target.host)) {
      co_return failed;
    }
  }
  greet();
  co_return co_await read_greeting(address);
}

// Forgets the last connection, and sets the deadline of the next one.
void Engine::begin_attempt(const std::string& address) {
  if (tried_ == 0) {
    round_began_ = Clock::now();
    endpoints_.begin_round();
  }
  endpoints_.tried(current_);
  ++connection_;
  drop_reason_.reset();
  served_ = false;
  selected_ = false;
  draining_ = false;
  accepted_ = false;
  output_.clear();
  channel_.reset();
  reader_ = wire::FrameReader(wire::max_frame_body);
  asio::error_code error;
  socket_.close(error);

  guard_.expires_after(options_.connect_timeout);
  guard_.async_wait(
      [self = shared_from_this(), connection = connection_,
       late = cannot_connect(address, "no answer within " +
                                          std::to_string(options_.connect_timeout.count()) +
                                          " ms")](const asio::error_code& cancelled) {
        if (!cancelled && self->attempting_ && self->connection_ == connection) {
          self->drop_connection(self->accepted_ ? Error{late.code, self->no_greeting()} : late);
          self->resolver_.cancel();
        }
      });
}

asio::awaitable<std::optional<Error>> Engine::dial(std::string address) {
  const HostAndPort target = split_address(address);
  asio::error_code error;
  const auto ip = asio::ip::make_address(target.host, error);
  if (!error) {
    unsigned port = 0;
    for (const char digit : target.port) {
      port = digit >= '0' && digit <= '9' && port < 65'536
                 ? port * 10 + static_cast<unsigned>(digit - '0')
                 : 65'536;
    }
    if (port == 0 || port > 65'535) {
      co_return cannot_connect(address, "the port must be a number from 1 to 65535");
    }
    co_await socket_.async_connect({ip, static_cast<std::uint16_t>(port)},
                                   asio::redirect_error(asio::use_awaitable, error));
  } else {
    error = {};
    const auto found = co_await resolver_.async_resolve(
        target.host, target.port, asio::redirect_error(asio::use_awaitable, error));
    if (!error && !drop_reason_ && !closed_) {
      co_await asio::async_connect(socket_, found,
                                   asio::redirect_error(asio::use_awaitable, error));
    }
  }
  if (closed_) {
    co_return closed_error();
  }
  if (drop_reason_) {
    co_return *drop_reason_;
  }
  if (error) {
    co_return cannot_connect(address, error.message());
  }
  co_return std::nullopt;
}

asio::awaitable<std::optional<Error>> Engine::read_greeting(std::string address) {
  for (;;) {
    const auto body = reader_.next();
    if (!body) {
      co_return Error{ErrorCode::protocol, address + " does not speak the Starling protocol"};
    }
    if (*body) {
      const auto message = wire::decode_client(**body);
      if (message) {
        if (const auto* hello = std::get_if<wire::ServerHello>(&*message)) {
          co_return greeted(*hello);
        }
        if (auto refusal = refusal_in(*message)) {  // wrong version, or too many clients
          refusal->message = address + " rejected the connection: " + refusal->message;
          co_return *refusal;
        }
      }
      co_return Error{ErrorCode::protocol, address + " did not send a Starling handshake"};
    }
    if (const auto failed = co_await read_some()) {
      co_return *failed;
    }
  }
}

// The TLS handshake.
asio::awaitable<std::optional<Error>> Engine::secure(std::string host) {
  const Tls& files = *options_.tls;
  if (files.certificate.empty() != files.key.empty()) {
    co_return tls_setup_error(files.key.empty() ? "the certificate needs the file of its key"
                                                : "the key needs the file of its certificate");
  }
  const auto pems = tls::read_pems(files.certificate, files.key, files.authority);
  if (!pems) {
    co_return tls_setup_error(pems.error().message);
  }
  const auto context = tls::Context::make(*pems, {});
  if (!context) {
    co_return tls_setup_error(context.error().message);
  }
  channel_ = tls::Channel::connect(*context, files.server_name.empty() ? host : files.server_name);
  plain_.resize(tls::Channel::room_for(input_.size()));
  flush();
  while (channel_->state() == tls::Channel::State::greeting) {
    if (auto failed = co_await read_some()) {
      co_return failed;
    }
  }
  co_return std::nullopt;
}

void Engine::greet() {
  output_ += wire::encode(wire::ClientMessage(wire::ClientHello{.protocol = wire::protocol_version,
                                                                .client = options_.name,
                                                                .user = options_.user,
                                                                .password = options_.password}));
  flush();
}

// The error of a handshake timeout. The node may be stuck, or the port may speak another protocol:
// a line-based server waits for the end of a line, which our hello does not have.
std::string Engine::no_greeting() const {
  return address() + " accepted the connection, but the Starling handshake timed out";
}

std::optional<Error> Engine::greeted(const wire::ServerHello& hello) {
  if (hello.protocol != wire::protocol_version) {
    return Error{ErrorCode::protocol, address() + " speaks protocol version " +
                                          std::to_string(hello.protocol) + ", this client " +
                                          std::to_string(wire::protocol_version)};
  }
  node_ = hello.node;
  node_name_ = hello.name;
  session_->addresses[node_] = endpoints_.address(current_);
  connected_ = true;
  last_heard_ = Clock::now();
  {
    const std::lock_guard lock(client_.mutex);
    client_.peer_name = hello.name;
  }
  if (options_.learn_endpoints) {
    for (const std::string& member : hello.client_addresses) {
      if (is_callable(member)) {
        endpoints_.add(member);
      }
    }
  }
  return std::nullopt;
}

asio::awaitable<std::optional<Error>> Engine::read_some() {
  asio::error_code error;
  const std::size_t size = co_await socket_.async_read_some(
      asio::buffer(input_), asio::redirect_error(asio::use_awaitable, error));
  if (drop_reason_) {
    co_return *drop_reason_;
  }
  if (error) {
    co_return Error{ErrorCode::unreachable,
                    "the connection to " + address() + " broke: " + error.message()};
  }
  last_heard_ = Clock::now();
  client_.bytes_received += size;
  const std::string_view bytes(input_.data(), size);
  if (!channel_) {
    reader_.feed(bytes);
    co_return std::nullopt;
  }
  reader_.feed({plain_.data(), channel_->read(bytes, plain_)});
  flush();
  if (channel_->state() == tls::Channel::State::failed) {
    co_return Error{
        .code = ErrorCode::protocol,
        .message = address() + " " + channel_->error(),
        .reason = channel_->heard_tls() ? ErrorReason::tls_failed : ErrorReason::tls_unsupported};
  }
  co_return std::nullopt;
}

asio::awaitable<Error> Engine::receive() {
  for (;;) {
    for (;;) {
      const auto body = reader_.next();
      if (!body) {
        co_return Error{ErrorCode::protocol, "a corrupt frame came from " + address() + ": " +
                                                 std::string(message(body.error()))};
      }
      if (!*body) {
        break;
      }
      auto message = wire::decode_client(**body);
      if (!message || !std::holds_alternative<wire::Response>(*message)) {
        co_return Error{ErrorCode::protocol, "an unexpected message came from " + address()};
      }
      answered(std::get<wire::Response>(std::move(*message)));
    }
    if (closed_) {
      co_return closed_error();
    }
    pump();
    if (draining_ && in_flight_ == 0) {
      co_return last_error_;
    }
    if (const auto failed = co_await read_some()) {
      co_return *failed;
    }
  }
}

// Closes the connection from outside of run(). The next read in run() then fails.
void Engine::drop_connection(Error why) {
  if (!drop_reason_) {
    drop_reason_ = std::move(why);
  }
  asio::error_code ignored;
  socket_.close(ignored);
}

void Engine::connection_lost(const Error& why) {
  asio::error_code ignored;
  socket_.close(ignored);
  ++connection_;
  connected_ = false;
  output_.clear();
  for (auto next = calls_.begin(); next != calls_.end();) {
    if (const auto call = next++; call->second.must_not_repeat()) {
      fail(call, why);
    }
  }
  in_flight_ = 0;
  to_send_.clear();
  for (auto& [id, call] : calls_) {
    if (call.sent) {
      call.sent = false;
      if (call.writes && !call.home) {
        call.home = node_;
        home_until_ = Clock::now() + options_.home_patience;
      }
    }
    if (!call.delayed) {
      to_send_.push_back(id);
    }
  }
  if (draining_) {
    served_ = false;  // the node refused to serve, which counts as a failed attempt
    draining_ = false;
  } else if (served_) {
    endpoints_.failed(current_, why.message, Clock::now());
    if (!has_calls_bound_home()) {
      next_endpoint();
    }
  }
  last_error_ = why;
}

// Chooses the endpoint of the next attempt and returns the time to wait before it.
Engine::Clock::duration Engine::attempt_failed(const Error& why) {
  last_error_ = why;
  ++failures_;
  const bool is_refusal = why.code == ErrorCode::behind || why.code == ErrorCode::not_ready;
  if (refusal_ && refusal_->endpoint == current_ && !is_refusal) {
    refusal_.reset();
  }
  endpoints_.failed(current_, why.message, Clock::now());
  if (why.code == ErrorCode::refused) {  // the login
    // A password that has worked before may be unknown only at this node, if it is cut off.
    if (!has_logged_in() || tried_ + 1 >= endpoints_.size()) {
      next_login_ = Clock::now() + 1s;
      while (!calls_.empty()) {
        fail(calls_.begin(), why);
      }
      tried_ = 0;
      next_endpoint();
      return Clock::duration::zero();
    }
    refusal_ = {.error = why, .endpoint = current_, .at = Clock::now()};
  }
  const auto now = Clock::now();
  if (has_calls_bound_home()) {
    if (now < home_until_) {
      return std::min<Clock::duration>(backoff(500ms), home_until_ - now);
    }
    fail_calls_bound_home(why);
  }
  next_endpoint();
  if (++tried_ < endpoints_.size()) {
    return Clock::duration::zero();
  }
  tried_ = 0;
  // Fail the calls whose retry time is over. Keep a call that was submitted during this round,
  // because not every endpoint was tried for it.
  for (auto call = calls_.begin(); call != calls_.end();) {
    const auto here = call++;
    if (here->second.retry_until <= now && here->second.submitted <= round_began_) {
      fail(here, refusal_ ? refusal_->error : why);
    }
  }
  return backoff(longest_round_pause);
}

Engine::Clock::duration Engine::backoff(Clock::duration cap) {
  const auto full = std::min<Clock::duration>(cap, 25ms * (1 << std::min(failures_, 10u)));
  return std::chrono::nanoseconds(std::uniform_int_distribution<std::int64_t>(
      std::chrono::nanoseconds(full).count() / 2, std::chrono::nanoseconds(full).count())(random_));
}

bool Engine::has_logged_in() const {
  const std::lock_guard lock(client_.mutex);
  return !client_.peer_name.empty();
}

void Engine::next_endpoint() { current_ = endpoints_.next(current_); }

bool Engine::has_calls_bound_home() const {
  return std::ranges::any_of(calls_, [](const auto& item) { return item.second.home.has_value(); });
}

void Engine::fail_calls_bound_home(const Error& why) {
  for (auto call = calls_.begin(); call != calls_.end();) {
    const auto here = call++;
    if (here->second.home && !here->second.retry_elsewhere) {
      fail(here, {ErrorCode::unreachable,
                  "the write was sent, but its answer never came: " + why.message});
    }
  }
}

}  // namespace starling
