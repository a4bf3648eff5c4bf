// Parses requests in Redis's protocol. It knows no commands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/small_vector.h"

namespace starling::resp {

// The arguments of one request, its name first. Views: see RequestParser::arguments.
using Arguments = SmallVector<std::string_view, 8>;

// Parses requests from a stream that may be split at any byte. A request is an array of bulk
// strings, or an inline line of words. Error texts are those of Redis 7.0, because clients and
// their tests know them.
//
// The caller owns the bytes. It passes everything received and not yet consumed, drops `consumed()`
// bytes after each call, and calls again with more. The parser remembers its position, so a request
// that arrives in many pieces costs no more than others.
class RequestParser {
 public:
  struct Limits {
    std::size_t line = 64u << 10;      // inline request, or a line with a length
    std::size_t arguments = 1u << 20;  // of one request
    std::size_t bulk = 512u << 20;     // a longer one ends the connection, as in Redis
    std::size_t argument = 9u << 20;   // a longer one is skipped as it arrives: `too_large`
    // The limit for a request with its framing: enough for an entry of 64 MiB. A longer request is
    // skipped as well, before the input buffers of all clients are full.
    std::size_t request = 72u << 20;
    bool before_login =
        false;  // the errors say that these are the limits of a client without login

    // A client that has to log in needs no more for it.
    [[nodiscard]] static Limits unauthenticated() {
      return {.line = 16u << 10,
              .arguments = 10,
              .bulk = 16u << 10,
              .argument = 16u << 10,
              .request = 32u << 10,
              .before_login = true};
    }
  };
  enum class Status : std::uint8_t {
    incomplete,  // needs more bytes
    request,     // `arguments` holds a request
    too_large,   // a request was skipped: answer `error` and go on
    broken,      // the bytes are not RESP: answer `error`, then close
  };

  explicit RequestParser(const Limits& limits) : limits_(limits) {}
  void set_limits(const Limits& limits) { limits_ = limits; }

  // Starts a new request at the beginning of `bytes`, or continues the one that was incomplete.
  [[nodiscard]] Status next(std::string_view bytes);
  // The number of bytes at the front of the input that the caller can drop. `arguments` are invalid
  // after that.
  [[nodiscard]] std::size_t consumed() const { return consumed_; }
  // Views into the passed bytes, or into the parser for inline words with quotes. Valid until the
  // next call.
  [[nodiscard]] const Arguments& arguments() const { return arguments_; }
  [[nodiscard]] const std::string& error() const { return error_; }
  // True if no part of the next request has been read.
  [[nodiscard]] bool at_boundary() const { return state_ == State::start; }
  // Frees the room that a request with many words has left. `arguments` are invalid after that.
  void trim();

 private:
  enum class State : std::uint8_t { start, inline_line, count_line, length_line, data };
  struct Word {
    std::size_t offset;
    std::size_t size;
  };

  bool read_whole(std::string_view bytes);
  Status read_in_steps(std::string_view bytes);
  Status read(std::string_view request);
  Status read_inline(std::string_view request);
  Status read_array(std::string_view request);
  std::optional<Status> read_count(std::string_view request);
  std::optional<Status> read_length(std::string_view request);
  void begin_argument(std::size_t size);
  bool read_data(std::string_view request);
  // Reads the line at `at_` without its CRLF, or returns why it cannot.
  std::optional<Status> read_line(std::string_view request, std::string_view too_long,
                                  std::string_view& line);
  Status broken(std::string text);
  [[nodiscard]] std::string bad_length(std::string_view what, std::optional<std::int64_t> length);

  Limits limits_;
  State state_ = State::start;
  // All positions are counted from the first byte of the request.
  std::size_t at_ = 0;        // next byte to parse
  std::size_t searched_ = 0;  // no line end lies before this position
  std::size_t missing_ = 0;   // arguments still to come
  std::size_t left_ = 0;      // rest of the current argument, with its CRLF
  std::string oversized_;     // the error for a request that is being skipped; else empty
  SmallVector<Word, 8> words_;
  std::deque<std::string> unquoted_;
  Arguments arguments_;
  std::size_t consumed_ = 0;
  std::string error_;
};

}  // namespace starling::resp
