#include "server/traces/http_post.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cctype>
#include <charconv>
#include <cstdlib>
#include <optional>
#include <utility>
#include <vector>

#include <asio/connect.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/write.hpp>

#include "server/net/resolve.h"
#include "wire/tls/channel.h"

namespace starling::http {
namespace {

using asio::ip::tcp;
using Failure = std::optional<std::string>;  // empty: none

constexpr std::size_t longest_answer = 64u << 10;
constexpr std::string_view connection_ends = "ends the connection: ";

// The value of a header line, or nothing. `name` is lower case.
std::optional<std::string_view> header(std::string_view head, std::string_view name) {
  for (std::size_t at = head.find("\r\n"); at != std::string_view::npos;) {
    const std::string_view rest = head.substr(at + 2);
    const std::string_view line = rest.substr(0, rest.find("\r\n"));
    const bool is_it = line.size() > name.size() && line[name.size()] == ':' &&
                       std::ranges::equal(line.substr(0, name.size()), name, [](char a, char b) {
                         return std::tolower(static_cast<unsigned char>(a)) == b;
                       });
    if (is_it) {
      const std::string_view value = line.substr(name.size() + 1);
      return value.substr(std::min(value.find_first_not_of(' '), value.size()));
    }
    at = head.find("\r\n", at + 2);
  }
  return std::nullopt;
}

template <typename Number>
std::optional<Number> leading_number(std::optional<std::string_view> text) {
  Number number = 0;
  if (!text ||
      std::from_chars(text->data(), text->data() + text->size(), number).ec != std::errc()) {
    return std::nullopt;
  }
  return number;
}

}  // namespace

struct HttpPost::Impl {
  // An operation that has timed out may still refer to it, so handlers share it.
  struct Connection {
    explicit Connection(asio::io_context& context) : socket(context) {}

    tcp::socket socket;
    std::optional<tls::Channel> channel;  // with https
    std::array<char, 16u << 10> buffer{};
    std::string received;  // and not parsed yet
  };

  Impl(Url to, std::string type) : url(std::move(to)), content_type(std::move(type)) {}

  // Runs one operation to its end. `start` gets the handler for it, and `problem` begins the
  // sentence if it fails.
  template <typename Start>
  Failure wait(std::string_view problem, Start start) {
    const auto done = std::make_shared<std::optional<std::error_code>>();
    start([done, kept = connection](std::error_code error, const auto&...) { *done = error; });
    context.restart();
    while (!cancelled && !*done && context.run_one_until(deadline) > 0) {
    }
    if (!*done) {
      return cancelled ? "was not waited for" : "does not answer in time";
    }
    return **done ? Failure(std::string(problem) + (*done)->message()) : std::nullopt;
  }

  Failure connect() {
    connection = std::make_shared<Connection>(context);
    tcp::resolver resolver(context);
    const auto found = std::make_shared<tcp::resolver::results_type>();
    auto unknown = wait("has a name that cannot be resolved: ", [&](const auto& handler) {
      net::resolve(resolver, url.address,
                   [found, handler](std::error_code error, const auto& results) {
                     *found = results;
                     handler(error);
                   });
    });
    if (unknown) {
      return unknown;
    }
    if (auto failure = wait("cannot be reached: ", [&](auto handler) {
          asio::async_connect(connection->socket, *found, std::move(handler));
        })) {
      return failure;
    }
    std::error_code ignored;
    connection->socket.set_option(tcp::no_delay(true), ignored);
    return url.tls ? shake_hands() : std::nullopt;
  }

  Failure shake_hands() {
    if (!tls_context) {
      auto made = tls::Context::make({}, {});
      if (!made) {
        return "cannot be asked by TLS: " + made.error();
      }
      tls_context = std::move(*made);
    }
    connection->channel = tls::Channel::connect(*tls_context, url.address.host);
    while (connection->channel->state() == tls::Channel::State::greeting) {
      if (auto failure = write({})) {
        return failure;
      }
      if (auto failure = read()) {
        return failure;
      }
    }
    return std::nullopt;
  }

  Failure write(std::string_view bytes) {
    if (connection->channel) {
      if (!bytes.empty()) {
        connection->channel->write(bytes);
      }
      bytes = connection->channel->output();
    }
    if (bytes.empty()) {
      return std::nullopt;
    }
    // The copy stays valid for an operation that outlives this call.
    const auto copy = std::make_shared<std::string>(bytes);
    if (connection->channel) {
      connection->channel->output().clear();
    }
    return wait(connection_ends, [&](const auto& handler) {
      asio::async_write(connection->socket, asio::buffer(*copy),
                        [copy, handler](std::error_code error, std::size_t) { handler(error); });
    });
  }

  Failure read() {
    const auto size = std::make_shared<std::size_t>(0);
    if (auto failure = wait(connection_ends, [&](const auto& handler) {
          connection->socket.async_read_some(
              asio::buffer(connection->buffer),
              [size, handler](std::error_code error, std::size_t bytes) {
                *size = bytes;
                handler(error);
              });
        })) {
      return failure;
    }
    const std::string_view bytes(connection->buffer.data(), *size);
    if (!connection->channel) {
      connection->received.append(bytes);
      return std::nullopt;
    }
    std::vector<char> plain(tls::Channel::room_for(bytes.size()));
    connection->received.append(plain.data(), connection->channel->read(bytes, plain));
    if (connection->channel->state() == tls::Channel::State::failed) {
      return connection->channel->error();
    }
    return std::nullopt;
  }

  // Takes the received bytes before `end`, and drops `end`.
  std::expected<std::string, std::string> read_until(std::string_view end) {
    std::string& received = connection->received;
    std::size_t size = 0;
    while ((size = received.find(end)) == std::string::npos) {
      if (received.size() > longest_answer) {
        return std::unexpected("answers with a head of more than 64 KiB");
      }
      if (auto failure = read()) {
        return std::unexpected(std::move(*failure));
      }
    }
    std::string text = received.substr(0, size);
    received.erase(0, size + end.size());
    return text;
  }

  Failure read_into(std::string& body, std::size_t size) {
    std::string& received = connection->received;
    while (received.size() < size) {
      if (auto failure = read()) {
        return failure;
      }
    }
    body += received.substr(0, size);
    received.erase(0, size);
    return std::nullopt;
  }

  // Returns as much of a chunked body as arrives and fits. The connection is of no use afterwards.
  std::string read_chunks() {
    std::string body;
    while (true) {
      const std::size_t size = std::strtoul(read_until("\r\n").value_or("").c_str(), nullptr, 16);
      if (size == 0 || size > longest_answer - body.size() || read_into(body, size) ||
          !read_until("\r\n")) {
        return body;
      }
    }
  }

  std::expected<PostAnswer, std::string> read_answer() {
    auto final_head = read_until("\r\n\r\n");
    while (final_head && final_head->starts_with("HTTP/1.1 1")) {  // such as 100 Continue
      final_head = read_until("\r\n\r\n");
    }
    if (!final_head) {
      return std::unexpected(std::move(final_head.error()));
    }
    const std::string& head = *final_head;
    PostAnswer answer;
    const auto status =
        leading_number<unsigned>(head.starts_with("HTTP/1.") && head.size() > 9
                                     ? std::optional(std::string_view(head).substr(9))
                                     : std::nullopt);
    if (!status) {
      return std::unexpected("does not speak HTTP");
    }
    answer.status = *status;
    constexpr unsigned longest_wait_s = 300;
    answer.retry_after = std::chrono::seconds(std::min(
        leading_number<unsigned>(header(head, "retry-after")).value_or(0), longest_wait_s));
    const auto length = leading_number<std::size_t>(header(head, "content-length"));
    if (!length || *length > longest_answer) {
      answer.body = header(head, "transfer-encoding") == "chunked" ? read_chunks() : "";
      connection.reset();  // nobody needs the rest
      return answer;
    }
    if (auto failure = read_into(answer.body, *length)) {
      return std::unexpected(std::move(*failure));
    }
    const auto keeps = header(head, "connection");
    if ((keeps && keeps->starts_with("close")) || head.starts_with("HTTP/1.0")) {
      connection.reset();
    }
    return answer;
  }

  std::expected<PostAnswer, std::string> exchange(const std::string& request) {
    if (!connection) {
      if (auto failure = connect()) {
        return std::unexpected(std::move(*failure));
      }
    }
    if (auto failure = write(request)) {
      return std::unexpected(std::move(*failure));
    }
    return read_answer();
  }

  const Url url;
  const std::string content_type;
  asio::io_context context{1};
  std::shared_ptr<Connection> connection;  // null: connect first
  std::optional<tls::Context> tls_context;
  std::chrono::steady_clock::time_point deadline;
  std::atomic<bool> cancelled = false;
};

HttpPost::HttpPost(Url url, std::string content_type)
    : impl_(std::make_unique<Impl>(std::move(url), std::move(content_type))) {}
HttpPost::~HttpPost() = default;

std::expected<PostAnswer, std::string> HttpPost::send(std::string_view body,
                                                      std::chrono::milliseconds timeout) {
  impl_->deadline = std::chrono::steady_clock::now() + timeout;
  std::string request = "POST " + impl_->url.path +
                        " HTTP/1.1\r\nHost: " + net::to_string(impl_->url.address) +
                        "\r\nContent-Type: " + impl_->content_type +
                        "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n";
  request.append(body);
  // The server may have closed the connection since the last request.
  const bool is_old = impl_->connection != nullptr;
  auto answer = impl_->exchange(request);
  if (!answer && is_old && std::chrono::steady_clock::now() < impl_->deadline) {
    impl_->connection.reset();
    answer = impl_->exchange(request);
  }
  if (!answer && impl_->connection) {
    std::error_code ignored;
    impl_->connection->socket.close(ignored);
    impl_->connection.reset();
  }
  return answer;
}

void HttpPost::cancel() {
  impl_->cancelled = true;
  impl_->context.stop();
}

}  // namespace starling::http
