#include "client/kvctl/redis/redis_connection.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <span>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>
#include <utility>

#include <netdb.h>

#include "common/try.h"

namespace starling::migration {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t gathered_bytes = 256u << 10;

struct FreeAddresses {
  void operator()(addrinfo* addresses) const { freeaddrinfo(addresses); }
};

timeval time_of(std::chrono::milliseconds time) {
  return {.tv_sec = time.count() / 1000,
          .tv_usec = static_cast<suseconds_t>(time.count() % 1000 * 1000)};
}

void set_timeout(int socket, std::chrono::milliseconds timeout) {
  const timeval time = time_of(timeout);
  (void)setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &time, sizeof time);
  (void)setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &time, sizeof time);
}

// Returns a connected socket.
RedisResult<int> connect_to(const RedisUrl& url, std::chrono::milliseconds timeout) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(url.host.c_str(), url.port.c_str(), &wanted, &found)) {
    return std::unexpected(gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, FreeAddresses> addresses(found);
  std::string problem;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    const int socket = ::socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int yes = 1;
    set_timeout(socket, timeout);
    (void)setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    if (::connect(socket, one->ai_addr, one->ai_addrlen) == 0) {
      return socket;
    }
    problem = std::strerror(errno == EINPROGRESS ? ETIMEDOUT : errno);
    (void)::close(socket);
  }
  return std::unexpected(problem);
}

constexpr std::chrono::milliseconds short_timeout = 5s;

// Sends the bytes over a connection of its own and returns the first byte of the answer.
std::optional<char> first_byte_after(const RedisUrl& url, std::string_view bytes) {
  const auto socket = connect_to(url, short_timeout);
  if (!socket) {
    return std::nullopt;
  }
  char first = 0;
  const bool answered = ::send(*socket, bytes.data(), bytes.size(), MSG_NOSIGNAL) > 0 &&
                        ::recv(*socket, &first, 1, 0) == 1;
  (void)::close(*socket);
  return answered ? std::optional(first) : std::nullopt;
}

bool speaks_tls(const RedisUrl& url) {
  const auto context = tls::Context::make({}, {});
  if (!context) {
    return false;
  }
  const auto first = first_byte_after(url, tls::Channel::connect(*context, url.host).output());
  return first && tls::is_hello(*first);
}

bool speaks_plain_text(const RedisUrl& url) {
  const auto first = first_byte_after(url, "PING\r\n");
  return first == '+' || first == '-';
}

RedisError access_error(std::string message) {
  return {std::move(message), RedisError::Reason::access};
}

}  // namespace

RedisResult<RedisConnection> RedisConnection::open(const RedisServer& server,
                                                   std::chrono::milliseconds timeout) {
  const auto socket = TRY(connect_to(server.url, timeout));
  RedisConnection connection(socket);
  TRY(connection.greet(server));
  set_timeout(connection.socket_, timeout);
  return connection;
}

RedisResult<void> RedisConnection::greet(const RedisServer& server) {
  const RedisUrl& url = server.url;
  if (url.has_tls) {
    const auto pems = tls::read_pems(server.certificate, server.key, server.authority);
    const auto context = pems ? tls::Context::make(*pems, {}) : std::unexpected(pems.error());
    if (!context) {
      return std::unexpected(access_error("TLS: " + context.error().message));
    }
    channel_ = tls::Channel::connect(*context, server.checks_hostname ? url.host : "");
    set_timeout(socket_, short_timeout);
    while (channel_->state() == tls::Channel::State::greeting) {
      if (!send_encrypted() || !receive()) {
        return std::unexpected(
            !channel_->heard_tls() && speaks_plain_text(url)
                ? access_error("this port does not speak TLS; write redis:// for it")
                : error_);
      }
    }
  }
  auto logged_in = log_in(url);
  // Since TLS 1.3 a server refuses the client only after the handshake.
  if (!logged_in && channel_ && is_broken() && !has_timed_out()) {
    if (server.certificate.empty()) {
      return std::unexpected(access_error("TLS: " + error_.message +
                                          "; the server may require a client certificate: name one "
                                          "with --redis-cert and --redis-key"));
    }
    logged_in.error().message += "; the server may not trust the CA of " + server.certificate;
  }
  return logged_in;
}

RedisResult<void> RedisConnection::log_in(const RedisUrl& url) {
  const char* const given = std::getenv("REDISCLI_AUTH");
  const std::string password = url.password.value_or(given == nullptr ? "" : given);
  if (!password.empty() || !url.user.empty()) {
    std::vector<std::string_view> login{"AUTH"};
    if (!url.user.empty()) {
      login.push_back(url.user);
    }
    login.push_back(password);
    ask(login);
  }
  const bool logs_in = !out_.empty();
  if (!logs_in) {
    ask({"PING"});
  }
  const auto reply = read();
  if (!reply) {
    return std::unexpected(
        !channel_ && speaks_tls(url)
            ? access_error("this port speaks TLS; write rediss:// instead of redis://, with "
                           "--redis-ca if the system does not know its CA")
            : reply.error());
  }
  if (reply->is_error("NOAUTH")) {
    return std::unexpected(
        access_error("it requires a login: write redis://USER@HOST:PORT and put the password into "
                     "the environment variable REDISCLI_AUTH"));
  }
  if (reply->is_error("LOADING") || reply->is_error("ERR max number of clients")) {
    return std::unexpected(reply->text);
  }
  if (logs_in && reply->is_error()) {
    return std::unexpected(access_error("it refuses the login: " + reply->text));
  }
  return {};
}

RedisConnection::RedisConnection(RedisConnection&& other) noexcept
    : socket_(std::exchange(other.socket_, -1)),
      out_(std::move(other.out_)),
      in_(std::move(other.in_)),
      at_(other.at_),
      error_(std::move(other.error_)),
      channel_(std::move(other.channel_)) {}

RedisConnection::~RedisConnection() {
  if (socket_ >= 0) {
    (void)::close(socket_);
  }
}

bool RedisConnection::has_timed_out() const { return error_.reason == RedisError::Reason::timeout; }

RedisError RedisConnection::time_out() {
  return error_ = RedisError("it does not answer", RedisError::Reason::timeout);
}

void RedisConnection::ask(const std::vector<std::string_view>& words) {
  out_ += "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string_view word : words) {
    out_ += "$" + std::to_string(word.size()) + "\r\n";
    out_ += word;
    out_ += "\r\n";
  }
  if (out_.size() >= gathered_bytes) {
    (void)send();  // `read` returns the error
  }
}

bool RedisConnection::send() {
  if (channel_ && !out_.empty()) {
    channel_->write(out_);
  }
  const bool sent = channel_ ? send_encrypted() : send_now(out_);
  out_.clear();
  return sent;
}

bool RedisConnection::send_encrypted() {
  const std::string bytes = std::exchange(channel_->output(), {});
  return send_now(bytes);
}

bool RedisConnection::send_now(std::string_view left) {
  while (!left.empty() && !is_broken()) {
    const ssize_t sent = ::send(socket_, left.data(), left.size(), MSG_NOSIGNAL);
    if (sent > 0) {
      left.remove_prefix(static_cast<std::size_t>(sent));
    } else if (errno != EINTR) {
      error_ = errno == EAGAIN ? "sending to it timed out" : std::strerror(errno);
    }
  }
  return !is_broken();
}

bool RedisConnection::receive() {
  in_.erase(0, std::exchange(at_, 0));
  const std::size_t before = in_.size();
  constexpr std::size_t step = 256u << 10;
  in_.resize(before + step);
  ssize_t received = 0;
  do {
    received = ::recv(socket_, in_.data() + before, step, 0);
  } while (received < 0 && errno == EINTR);
  in_.resize(before + static_cast<std::size_t>(std::max<ssize_t>(received, 0)));
  if (received <= 0) {
    error_ = received == 0     ? "it has closed the connection"
             : errno == EAGAIN ? time_out()
                               : std::strerror(errno);
  } else if (channel_) {
    const std::string encrypted = in_.substr(before);
    in_.resize(before + tls::Channel::room_for(encrypted.size()));
    in_.resize(before + channel_->read(encrypted, std::span(in_).subspan(before)));
    if (channel_->state() == tls::Channel::State::failed) {
      (void)send_encrypted();  // the alert
      error_ = RedisError("it " + channel_->error(), channel_->has_unknown_ca()
                                                         ? RedisError::Reason::unknown_ca
                                                     : channel_->has_hostname_mismatch()
                                                         ? RedisError::Reason::hostname_mismatch
                                                         : RedisError::Reason::other);
    } else if (!channel_->output().empty()) {
      (void)send_encrypted();
    }
  }
  return !is_broken();
}

RedisResult<RedisReply> RedisConnection::read() {
  if (is_broken() || !send()) {
    return std::unexpected(error_);
  }
  resp::ReplyParser parser;
  do {
    std::string_view unread = std::string_view(in_).substr(at_);
    auto reply = parser.parse(unread);
    at_ = in_.size() - unread.size();
    if (reply) {
      return std::move(*reply);
    }
    if (reply.error() == resp::ReplyError::malformed) {
      error_ = "this is not Redis's protocol";
    }
  } while (!is_broken() && receive());
  return std::unexpected(error_);
}

RedisResult<RedisReply> RedisConnection::call(const std::vector<std::string_view>& words) {
  ask(words);
  auto reply = read();
  if (reply && reply->is_error()) {
    return std::unexpected(std::string(words.front()) + ": " + reply->text);
  }
  return reply;
}

RedisResult<std::string> RedisConnection::stream(std::chrono::milliseconds timeout) {
  if (is_broken() || !send()) {
    return std::unexpected(error_);
  }
  if (at_ == in_.size()) {
    pollfd watched{.fd = socket_, .events = POLLIN, .revents = 0};
    if (::poll(&watched, 1, static_cast<int>(timeout.count())) > 0 && !receive()) {
      return std::unexpected(error_);
    }
  }
  std::string bytes = at_ == 0 ? std::exchange(in_, {}) : in_.substr(at_);
  in_.clear();
  at_ = 0;
  return bytes;
}

}  // namespace starling::migration
