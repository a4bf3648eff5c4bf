#include "server/resp/protocol/request_parser.h"

#include <algorithm>
#include <charconv>
#include <span>
#include <utility>

#include "common/free_buffer.h"
#include "server/resp/protocol/inline_arguments.h"
#include "server/resp/protocol/short_line.h"

namespace starling::resp {
namespace {

constexpr std::size_t crlf_size = 2;

// Like Redis's string2ll: a minus is the only sign; no leading zeros, no spaces.
std::optional<std::int64_t> strict_integer(std::string_view text) {
  std::int64_t value = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || stop != text.data() + text.size()) {
    return std::nullopt;
  }
  const std::string_view digits = text.front() == '-' ? text.substr(1) : text;
  const bool plain = digits.front() != '0' || text == "0";
  return plain ? std::optional(value) : std::nullopt;
}

}  // namespace

RequestParser::Status RequestParser::next(std::string_view bytes) {
  return state_ == State::start && read_whole(bytes) ? Status::request : read_in_steps(bytes);
}

// Nearly every request is an array that has arrived as a whole and keeps to all limits. Returns
// false for any other one.
bool RequestParser::read_whole(std::string_view bytes) {
  constexpr std::size_t shortest_word = 6;  // "$0\r\n\r\n"
  ShortLines in(bytes);
  std::size_t count = 0;
  if (!in.number('*', count) || count == 0 || count > limits_.arguments ||
      count * shortest_word > in.rest().size()) {
    return false;
  }
  if (arguments_.size() != count) {
    arguments_.resize(count);
  }
  const std::size_t longest = std::min(limits_.argument, limits_.bulk);
  for (std::string_view& argument : std::span(arguments_.data(), count)) {
    if (!in.word(argument) || argument.size() > longest) {
      return false;
    }
  }
  consumed_ = bytes.size() - in.rest().size();
  return consumed_ <= limits_.request;
}

RequestParser::Status RequestParser::read_in_steps(std::string_view bytes) {
  std::size_t begin = 0;
  for (;;) {
    const Status status = read(bytes.substr(begin));
    if (status == Status::incomplete) {
      consumed_ = begin;
      if (!oversized_.empty()) {  // the skipped bytes can be dropped
        consumed_ += std::exchange(at_, 0);
        searched_ = 0;
      }
      return status;
    }
    begin += std::exchange(at_, 0);
    searched_ = 0;
    consumed_ = begin;
    state_ = State::start;
    if (status != Status::request || !arguments_.empty()) {
      return status;
    }  // an empty array or a blank line needs no reply
  }
}

void RequestParser::trim() {
  constexpr std::size_t max_kept = 256;
  if (at_boundary() && std::max(arguments_.capacity(), words_.capacity()) > max_kept) {
    free_buffer(arguments_);
    free_buffer(words_);
    free_buffer(unquoted_);
  }
}

RequestParser::Status RequestParser::read(std::string_view request) {
  if (state_ == State::start) {
    if (request.empty()) {
      return Status::incomplete;
    }
    arguments_.clear();
    oversized_.clear();
    words_.clear();
    state_ = request.front() == '*' ? State::count_line : State::inline_line;
  }
  return state_ == State::inline_line ? read_inline(request) : read_array(request);
}

RequestParser::Status RequestParser::read_inline(std::string_view request) {
  const std::size_t end = request.find('\n', searched_);
  if (std::min(end, request.size()) > limits_.line) {
    return broken("too big inline request");
  }
  if (end == std::string_view::npos) {
    searched_ = request.size();
    return Status::incomplete;
  }
  at_ = end + 1;
  unquoted_.clear();
  if (!split_arguments(request.substr(0, end), unquoted_)) {
    return broken("unbalanced quotes in request");
  }
  arguments_.assign(unquoted_.begin(), unquoted_.end());
  return Status::request;
}

RequestParser::Status RequestParser::read_array(std::string_view request) {
  if (state_ == State::count_line) {
    if (const auto status = read_count(request)) {
      return *status;
    }
  }
  while (missing_ > 0) {
    if (state_ == State::length_line) {
      if (const auto status = read_length(request)) {
        return *status;
      }
    }
    if (!read_data(request)) {
      return Status::incomplete;
    }
    --missing_;
    state_ = State::length_line;
  }
  if (!oversized_.empty()) {
    error_ = std::move(oversized_);
    oversized_.clear();
    return Status::too_large;
  }
  for (const Word& word : words_) {
    arguments_.push_back(request.substr(word.offset, word.size));
  }
  return Status::request;
}

std::string RequestParser::bad_length(std::string_view what, std::optional<std::int64_t> length) {
  const bool is_for_members = limits_.before_login && length.value_or(-1) >= 0;
  return (is_for_members ? "unauthenticated " : "invalid ") + std::string(what);
}

std::optional<RequestParser::Status> RequestParser::read_count(std::string_view request) {
  ShortLines in(request);
  if (std::size_t count = 0; in.number('*', count) && count <= limits_.arguments) {
    at_ = request.size() - in.rest().size();
    missing_ = count;
    state_ = State::length_line;
    return std::nullopt;
  }
  std::string_view line;
  if (const auto status = read_line(request, "too big mbulk count string", line)) {
    return status;
  }
  const auto count = strict_integer(line.substr(1));
  if (!count || *count > static_cast<std::int64_t>(limits_.arguments)) {
    return broken(bad_length("multibulk length", count));
  }
  missing_ = static_cast<std::size_t>(std::max<std::int64_t>(*count, 0));
  state_ = State::length_line;
  return std::nullopt;
}

std::optional<RequestParser::Status> RequestParser::read_length(std::string_view request) {
  ShortLines in(request.substr(at_));
  if (std::size_t size = 0; in.number('$', size) && size <= limits_.bulk) {
    at_ = request.size() - in.rest().size();
    begin_argument(size);
    return std::nullopt;
  }
  std::string_view line;
  if (const auto status = read_line(request, "too big bulk count string", line)) {
    return status;
  }
  if (line.empty() || line.front() != '$') {
    const char found = line.empty() ? '\r' : line.front();
    return broken(std::string("expected '$', got '") + found + "'");
  }
  const auto size = strict_integer(line.substr(1));
  if (!size || *size < 0 || static_cast<std::uint64_t>(*size) > limits_.bulk) {
    return broken(bad_length("bulk length", size));
  }
  begin_argument(static_cast<std::size_t>(*size));
  return std::nullopt;
}

void RequestParser::begin_argument(std::size_t size) {
  left_ = size + crlf_size;
  if (size > limits_.argument) {
    oversized_ = "an argument of " + std::to_string(size) + " bytes is over the limit of " +
                 std::to_string(limits_.argument);
  } else if (oversized_.empty() && at_ + left_ > limits_.request) {
    oversized_ =
        "the request has more than " + std::to_string(limits_.request) + " bytes; split it";
  }
  state_ = State::data;
}

// Skips the two bytes behind the data without a check for CRLF, as Redis does.
bool RequestParser::read_data(std::string_view request) {
  if (!oversized_.empty()) {
    const std::size_t here = std::min(request.size() - at_, left_);
    at_ += here;
    left_ -= here;
    return left_ == 0;
  }
  if (request.size() - at_ < left_) {
    return false;
  }
  words_.push_back({at_, left_ - crlf_size});
  at_ += left_;
  return true;
}

std::optional<RequestParser::Status> RequestParser::read_line(std::string_view request,
                                                              std::string_view too_long,
                                                              std::string_view& line) {
  const std::size_t end = request.find('\r', std::max(searched_, at_));
  if (std::min(end, request.size()) - at_ > limits_.line) {
    return broken(std::string(too_long));
  }
  if (end == std::string_view::npos) {
    searched_ = request.size();
    return Status::incomplete;
  }
  searched_ = end;
  if (end + crlf_size > request.size()) {
    return Status::incomplete;  // the LF has not arrived
  }
  line = request.substr(at_, end - at_);
  at_ = end + crlf_size;
  return std::nullopt;
}

RequestParser::Status RequestParser::broken(std::string text) {
  error_ = "Protocol error: " + std::move(text);
  return Status::broken;
}

}  // namespace starling::resp
