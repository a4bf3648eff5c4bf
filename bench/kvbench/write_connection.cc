// A unary gRPC call needs little of HTTP/2 (RFC 9113) and of its header compression (RFC 7541).
// Response headers are not decoded: a failed call has no response message.
#include "bench/kvbench/write_connection.h"

#include <array>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/resp.h"

namespace starling::bench {
namespace {

namespace http2 {

constexpr std::string_view preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr std::size_t frame_header_bytes = 9;
constexpr std::uint32_t large_window_bytes = 0x7fff0000;  // no run receives as much

// Types of frames.
constexpr std::uint8_t data = 0;
constexpr std::uint8_t headers = 1;
constexpr std::uint8_t reset_stream = 3;
constexpr std::uint8_t settings = 4;
constexpr std::uint8_t ping = 6;
constexpr std::uint8_t go_away = 7;
constexpr std::uint8_t window_update = 8;

// Flags.
constexpr std::uint8_t ack = 1;
constexpr std::uint8_t end_stream = 1;
constexpr std::uint8_t end_headers = 4;

}  // namespace http2

std::string big_endian_bytes(std::size_t number, unsigned count) {
  std::string bytes;
  while (count-- > 0) {
    bytes += static_cast<char>(number >> (8 * count));
  }
  return bytes;
}

std::size_t big_endian_number(std::string_view bytes) {
  std::size_t number = 0;
  for (const char byte : bytes) {
    number = number << 8 | static_cast<unsigned char>(byte);
  }
  return number;
}

// A short string has this form both in HPACK and in Protocol Buffers.
std::string with_length_byte(std::string_view text) {
  return big_endian_bytes(text.size(), 1).append(text);
}

// The first call enters its headers in the dynamic table, and later calls name their indexes.
std::string put_headers(bool is_first) {
  constexpr std::size_t first_dynamic_index = 62;
  constexpr std::array<std::pair<std::string_view, std::string_view>, 6> fields{
      {{":method", "POST"},
       {":scheme", "http"},
       {":path", "/etcdserverpb.KV/Put"},
       {":authority", "localhost"},
       {"content-type", "application/grpc"},
       {"te", "trailers"}}};
  std::string block;
  std::size_t index = first_dynamic_index + fields.size();
  for (const auto& [name, value] : fields) {
    --index;
    block += is_first ? '\x40' + with_length_byte(name) + with_length_byte(value)
                      : big_endian_bytes(0x80 | index, 1);
  }
  return block;
}

}  // namespace

WriteConnection::WriteConnection(const Server& server)
    : is_grpc_(server.options().kind == ServerKind::etcd),
      socket_(connect_loopback(server.port())) {
  if (socket_ < 0) {
    throw Failure(fmt::format("cannot connect to {}", server.options().name));
  }
  if (is_grpc_) {
    output_ = http2::preface;
    append_frame(http2::settings, 0, 0, {});
    append_frame(http2::window_update, 0, 0, big_endian_bytes(http2::large_window_bytes, 4));
  }
}

WriteConnection::~WriteConnection() { ::close(socket_); }

void WriteConnection::send(std::string_view key, std::string_view value) {
  if (is_grpc_) {
    append_put(key, value);
  } else {
    append_command(output_, {"SET", key, value});
  }
  flush();
}

std::optional<bool> WriteConnection::receive() {
  std::array<char, 1024> part{};
  const ssize_t got = ::recv(socket_, part.data(), part.size(), 0);
  if (got <= 0) {
    return false;
  }
  input_.append(part.data(), static_cast<std::size_t>(got));
  const std::optional<bool> outcome = is_grpc_ ? parse_frames() : parse_resp();
  flush();
  return outcome;
}

void WriteConnection::append_put(std::string_view key, std::string_view value) {
  const bool is_first = stream_ == 0;
  stream_ += is_first ? 1 : 2;
  has_response_ = false;
  // PutRequest has the key in field 1 and the value in field 2. The zero means "not compressed".
  const std::string message = '\x0a' + with_length_byte(key) + '\x12' + with_length_byte(value);
  append_frame(http2::headers, http2::end_headers, stream_, put_headers(is_first));
  append_frame(http2::data, http2::end_stream, stream_,
               '\0' + big_endian_bytes(message.size(), 4) + message);
}

void WriteConnection::append_frame(std::uint8_t type, std::uint8_t flags, std::uint32_t stream,
                                   std::string_view payload) {
  output_ += big_endian_bytes(payload.size(), 3);
  output_ += static_cast<char>(type);
  output_ += static_cast<char>(flags);
  output_ += big_endian_bytes(stream, 4);
  output_ += payload;
}

std::optional<bool> WriteConnection::parse_frames() {
  std::optional<bool> outcome;
  std::string_view rest = input_;
  while (rest.size() >= http2::frame_header_bytes) {
    const std::size_t length = big_endian_number(rest.substr(0, 3));
    if (rest.size() < http2::frame_header_bytes + length) {
      break;
    }
    const auto type = static_cast<std::uint8_t>(rest[3]);
    const auto flags = static_cast<std::uint8_t>(rest[4]);
    const bool is_current = big_endian_number(rest.substr(5, 4)) == stream_;
    if ((type == http2::settings || type == http2::ping) && (flags & http2::ack) == 0) {
      append_frame(type, http2::ack, 0,
                   rest.substr(http2::frame_header_bytes, type == http2::ping ? length : 0));
    } else if (is_current && type == http2::data) {
      has_response_ = true;
    } else if (is_current && type == http2::headers && (flags & http2::end_stream) != 0) {
      outcome = has_response_;
    } else if (type == http2::go_away || (is_current && type == http2::reset_stream)) {
      outcome = outcome.value_or(false);
    }
    rest.remove_prefix(http2::frame_header_bytes + length);
  }
  input_.erase(0, input_.size() - rest.size());
  return outcome;
}

std::optional<bool> WriteConnection::parse_resp() {
  if (!input_.ends_with("\r\n")) {
    return std::nullopt;
  }
  return std::exchange(input_, {}) == "+OK\r\n";
}

// So few bytes fit into the buffer of the socket. `receive` notices a broken connection.
void WriteConnection::flush() {
  if (!output_.empty()) {
    (void)::send(socket_, output_.data(), output_.size(), MSG_NOSIGNAL);
    output_.clear();
  }
}

}  // namespace starling::bench
