#include "client/kvctl/redis/redis_connection.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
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

namespace starling::migration {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t gathered_bytes = 256u << 10;
constexpr const char* no_answer = "it does not answer";
constexpr std::int64_t longest_text = std::int64_t{1} << 30;
constexpr std::int64_t most_parts = 1 << 24;

struct FreeAddresses {
  void operator()(addrinfo* addresses) const { freeaddrinfo(addresses); }
};

timeval time_of(std::chrono::milliseconds time) {
  return {.tv_sec = time.count() / 1000,
          .tv_usec = static_cast<suseconds_t>(time.count() % 1000 * 1000)};
}

void set_patience(int socket, std::chrono::milliseconds patience) {
  const timeval time = time_of(patience);
  (void)setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &time, sizeof time);
  (void)setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &time, sizeof time);
}

// Returns a connected socket.
std::expected<int, std::string> connect_to(const RedisUrl& url, std::chrono::milliseconds timeout) {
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
    set_patience(socket, timeout);
    (void)setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    if (::connect(socket, one->ai_addr, one->ai_addrlen) == 0) {
      return socket;
    }
    problem = std::strerror(errno == EINPROGRESS ? ETIMEDOUT : errno);
    (void)::close(socket);
  }
  return std::unexpected(problem);
}

constexpr std::chrono::milliseconds short_patience = 5s;

// Sends the bytes over a connection of its own and returns the first byte of the answer.
std::optional<char> first_byte_after(const RedisUrl& url, std::string_view bytes) {
  const auto socket = connect_to(url, short_patience);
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

// The parts of errors that `is_about_access` knows.
constexpr std::string_view wants_login = "it wants a login";
constexpr std::string_view refuses_login = "it refuses the login";
constexpr std::string_view other_protocol = "this port ";
constexpr std::string_view wrong_tls = "TLS: ";
constexpr std::string_view no_right = "NOPERM ";  // from the server

}  // namespace

bool is_about_access(std::string_view error) {
  return std::ranges::any_of(
      std::array{wants_login, refuses_login, other_protocol, wrong_tls, no_right},
      [&](const std::string_view beginning) { return error.contains(beginning); });
}

std::expected<RedisConnection, std::string> RedisConnection::open(
    const RedisServer& server, std::chrono::milliseconds timeout) {
  const auto socket = connect_to(server.url, timeout);
  if (!socket) {
    return std::unexpected(socket.error());
  }
  RedisConnection connection(*socket);
  if (auto greeted = connection.greet(server); !greeted) {
    return std::unexpected(greeted.error());
  }
  set_patience(connection.socket_, timeout);
  return connection;
}

std::expected<void, std::string> RedisConnection::greet(const RedisServer& server) {
  const RedisUrl& url = server.url;
  if (url.has_tls) {
    const auto pems = tls::read_pems(server.certificate, server.key, server.authority);
    const auto context = pems ? tls::Context::make(*pems, {}) : std::unexpected(pems.error());
    if (!context) {
      return std::unexpected(std::string(wrong_tls) + context.error());
    }
    channel_ = tls::Channel::connect(*context, server.checks_hostname ? url.host : "");
    set_patience(socket_, short_patience);
    while (channel_->state() == tls::Channel::State::greeting) {
      if (!send_encrypted() || !receive()) {
        return std::unexpected(!channel_->heard_tls() && speaks_plain_text(url)
                                   ? std::string(other_protocol) +
                                         "does not speak TLS; write redis:// for it"
                                   : error_);
      }
    }
  }
  auto logged_in = log_in(url);
  const bool has_ended = !error_.empty() && error_ != no_answer;
  if (!logged_in && channel_ && has_ended) {
    // Since TLS 1.3 a server refuses the client only after the handshake.
    return std::unexpected(
        server.certificate.empty()
            ? std::string(wrong_tls) + error_ +
                  "; the server may want a certificate of the client: name one with "
                  "--redis-cert and --redis-key"
            : logged_in.error() + "; the server may not trust the authority of " +
                  server.certificate);
  }
  return logged_in;
}

std::expected<void, std::string> RedisConnection::log_in(const RedisUrl& url) {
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
    return std::unexpected(!channel_ && speaks_tls(url)
                               ? std::string(other_protocol) +
                                     "speaks TLS; write rediss:// instead of redis://, with "
                                     "--redis-ca if the system does not know its authority"
                               : reply.error());
  }
  if (reply->is_error("NOAUTH")) {
    return std::unexpected(
        std::string(wants_login) +
        ": write redis://USER@HOST:PORT and put the password into the environment variable "
        "REDISCLI_AUTH");
  }
  if (reply->is_error("LOADING") || reply->is_error("ERR max number of clients")) {
    return std::unexpected(reply->text);
  }
  if (logs_in && reply->is_error()) {
    return std::unexpected(std::string(refuses_login) + ": " + reply->text);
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

bool RedisConnection::has_timed_out() const { return error_ == no_answer; }

std::string RedisConnection::time_out() { return error_ = no_answer; }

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
  while (!left.empty() && error_.empty()) {
    const ssize_t sent = ::send(socket_, left.data(), left.size(), MSG_NOSIGNAL);
    if (sent > 0) {
      left.remove_prefix(static_cast<std::size_t>(sent));
    } else if (errno != EINTR) {
      error_ = errno == EAGAIN ? "it takes nothing any more" : std::strerror(errno);
    }
  }
  return error_.empty();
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
             : errno == EAGAIN ? no_answer
                               : std::strerror(errno);
  } else if (channel_) {
    const std::string encrypted = in_.substr(before);
    in_.resize(before + tls::Channel::room_for(encrypted.size()));
    in_.resize(before + channel_->read(encrypted, std::span(in_).subspan(before)));
    if (channel_->state() == tls::Channel::State::failed) {
      (void)send_encrypted();  // the alert
      error_ = "it " + channel_->error();
    } else if (!channel_->output().empty()) {
      (void)send_encrypted();
    }
  }
  return error_.empty();
}

std::expected<std::string_view, std::string> RedisConnection::line() {
  std::size_t searched = 0;
  while (true) {
    const std::size_t end = in_.find("\r\n", at_ + searched);
    if (end != std::string::npos) {
      const std::size_t begin = std::exchange(at_, end + 2);
      return std::string_view(in_).substr(begin, end - begin);
    }
    constexpr std::size_t longest_line = 64u << 10;
    searched = std::max<std::size_t>(in_.size() - at_, 1) - 1;
    if (searched > longest_line) {
      error_ = "this is not Redis's protocol";
    }
    if (!error_.empty() || !receive()) {
      return std::unexpected(error_);
    }
  }
}

std::expected<RedisReply, std::string> RedisConnection::read() {
  if (!error_.empty() || !send()) {
    return std::unexpected(error_);
  }
  return read(0);
}

std::expected<RedisReply, std::string> RedisConnection::read(std::size_t depth) {
  using Kind = RedisReply::Kind;
  const auto head = line();
  if (!head) {
    return std::unexpected(head.error());
  }
  const char type = head->empty() ? '\0' : head->front();
  const std::string_view rest = head->substr(head->empty() ? 0 : 1);
  if (type == '+' || type == '-') {
    return RedisReply{.kind = type == '+' ? Kind::text : Kind::error, .text = std::string(rest)};
  }
  std::int64_t number = 0;
  const auto parsed = std::from_chars(rest.data(), rest.data() + rest.size(), number);
  const bool is_number =
      !rest.empty() && parsed.ptr == rest.data() + rest.size() && parsed.ec == std::errc();
  constexpr std::size_t deepest = 8;
  if (is_number && type == ':') {
    return RedisReply{.kind = Kind::integer, .integer = number};
  }
  if (is_number && number < 0 && (type == '$' || type == '*')) {
    return RedisReply{};
  }
  if (is_number && type == '$' && number <= longest_text) {
    const auto size = static_cast<std::size_t>(number);
    while (in_.size() - at_ < size + 2) {
      if (!receive()) {
        return std::unexpected(error_);
      }
    }
    RedisReply reply{.kind = Kind::text, .text = in_.substr(at_, size)};
    at_ += size + 2;
    return reply;
  }
  if (is_number && type == '*' && number <= most_parts && depth < deepest) {
    RedisReply reply{.kind = Kind::list};
    for (; number > 0; --number) {
      auto part = read(depth + 1);
      if (!part) {
        return part;
      }
      reply.parts.push_back(std::move(*part));
    }
    return reply;
  }
  error_ = "this is not Redis's protocol";
  return std::unexpected(error_);
}

std::expected<RedisReply, std::string> RedisConnection::call(
    const std::vector<std::string_view>& words) {
  ask(words);
  auto reply = read();
  if (reply && reply->is_error()) {
    return std::unexpected(std::string(words.front()) + ": " + reply->text);
  }
  return reply;
}

std::expected<std::string, std::string> RedisConnection::stream(
    std::chrono::milliseconds patience) {
  if (!error_.empty() || !send()) {
    return std::unexpected(error_);
  }
  if (at_ == in_.size()) {
    pollfd watched{.fd = socket_, .events = POLLIN, .revents = 0};
    if (::poll(&watched, 1, static_cast<int>(patience.count())) > 0 && !receive()) {
      return std::unexpected(error_);
    }
  }
  std::string bytes = at_ == 0 ? std::exchange(in_, {}) : in_.substr(at_);
  in_.clear();
  at_ = 0;
  return bytes;
}

}  // namespace starling::migration
