// The input of a session.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/resp/backend.h"
#include "server/resp/protocol/arguments.h"
#include "server/resp/protocol/lookahead.h"
#include "server/resp/protocol/request_parser.h"
#include "server/resp/session/trim_buffer.h"

namespace starling::resp {

// Buffers received bytes and splits them into requests. Arguments are views of the buffer, so
// parsed requests stay in it until `drop_parsed`.
class RequestReader {
 public:
  using Status = RequestParser::Status;

  explicit RequestReader(const RequestParser::Limits& limits) : parser_(limits) {}
  void set_limits(const RequestParser::Limits& limits) { parser_.set_limits(limits); }

  void append(std::string_view bytes) { buffer_.append(bytes); }
  [[nodiscard]] std::size_t size() const { return buffer_.size(); }
  [[nodiscard]] std::size_t capacity() const { return buffer_.capacity(); }

  // The bytes after the current request. Empty if the parser is in the middle of a request.
  [[nodiscard]] std::string_view upcoming() const {
    return parser_.at_boundary() ? unparsed() : std::string_view();
  }
  // True if the buffer has had no request but the current one.
  [[nodiscard]] bool has_one_request() const {
    return parsed_ == buffer_.size() && parsed_ == parser_.consumed();
  }
  [[nodiscard]] bool has_tls_handshake() const { return upcoming().starts_with(tls_handshake); }

  [[nodiscard]] Status next() {
    if (upcoming() == tls_handshake.substr(0, 1)) {
      return Status::incomplete;  // the next byte decides
    }
    const Status status = parser_.next(unparsed());
    parsed_ += parser_.consumed();
    prefetched_ -= prefetched_ > 0 ? 1 : 0;
    return status;
  }
  [[nodiscard]] Args args() const {
    return {parser_.arguments().data(), parser_.arguments().size()};
  }
  [[nodiscard]] const std::string& error() const { return parser_.error(); }

  void drop_parsed() {
    buffer_.erase(0, parsed_);
    read_ahead_end_ -= std::min(read_ahead_end_, parsed_);
    parsed_ = prefetched_ = 0;
  }
  void drop_all() {
    parsed_ = buffer_.size();
    drop_parsed();
  }
  void trim() {
    trim_buffer(buffer_);
    parser_.trim();
  }

  // Loads the keys of upcoming requests into the CPU's cache, a batch at a time.
  void prefetch_keys(Backend& backend, std::uint8_t db) {
    if (prefetched_ == 0 && parser_.at_boundary()) {
      const Ahead ahead = look_ahead(unparsed());
      if (ahead.asked.size() > 1) {
        backend.replica().prefetch(db, {ahead.asked.data(), ahead.asked.size()});
      }
      prefetched_ = ahead.requests;
    }
  }

  // The upcoming requests, unless an earlier disk read has covered the first of them.
  [[nodiscard]] std::string_view to_read_ahead() const {
    return parsed_ >= read_ahead_end_ ? unparsed() : std::string_view();
  }
  void mark_read_ahead(std::size_t bytes) {
    read_ahead_end_ = std::max(read_ahead_end_, parsed_ + bytes);
  }

 private:
  static constexpr std::string_view tls_handshake = "\x16\x03";  // its start, in any version

  [[nodiscard]] std::string_view unparsed() const {
    return {buffer_.data() + parsed_, buffer_.size() - parsed_};
  }

  RequestParser parser_;
  std::string buffer_;
  std::size_t parsed_ = 0;          // an offset in `buffer_`
  std::size_t read_ahead_end_ = 0;  // an offset in `buffer_`
  std::size_t prefetched_ = 0;      // a number of upcoming requests
};

}  // namespace starling::resp
