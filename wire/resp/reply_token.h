// Splits replies of RESP2 and RESP3 into tokens, without copying. "*2\r\n:7\r\n$2\r\nhi\r\n" has
// three: an array of 2, the integer 7 and the bulk string "hi".
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string_view>

namespace starling::resp {

enum class ReplyError : std::uint8_t { incomplete, malformed };

struct ReplyToken {
  enum class Type : char {
    status = '+',
    error = '-',
    integer = ':',
    bulk = '$',
    array = '*',
    nil = '\0',  // "$-1" or "*-1"
    // Only in RESP3:
    null = '_',
    boolean = '#',
    real = ',',
    big_number = '(',
    verbatim = '=',
    map = '%',
    set = '~',
    push = '>',
  };
  static constexpr std::size_t max_line_bytes = 64U << 10U;
  static constexpr std::int64_t max_length = std::int64_t{1} << 30;

  Type type = Type::nil;
  std::string_view text{};  // a view of the input: the body, or else the line after its type
  std::int64_t number = 0;  // an integer, or the length of a body or of an aggregate

  [[nodiscard]] bool has_body() const { return type == Type::bulk || type == Type::verbatim; }
};

// Removes the first line of a token from `input`. For callers that skip bodies: a body has `number`
// bytes and a CRLF. An error leaves `input` unchanged.
[[nodiscard]] inline std::expected<ReplyToken, ReplyError> take_header(std::string_view& input) {
  using enum ReplyToken::Type;
  const std::size_t end = input.find("\r\n");
  if (end == std::string_view::npos) {
    return std::unexpected(input.size() > ReplyToken::max_line_bytes ? ReplyError::malformed
                                                                     : ReplyError::incomplete);
  }
  ReplyToken token{.type = static_cast<ReplyToken::Type>(input[0]),
                   .text = input.substr(1, end - 1)};
  const auto parse_number = [&] {
    const auto parsed = std::from_chars(&input[1], &input[end], token.number);
    return parsed.ec == std::errc{} && parsed.ptr == &input[end];
  };
  bool is_valid = true;
  switch (token.type) {
    case status:
    case error:
    case null:
    case boolean:
    case real:
    case big_number:
      break;
    case integer:
      is_valid = parse_number();
      break;
    case bulk:
    case verbatim:
    case array:
    case map:
    case set:
    case push:
      is_valid = parse_number() && token.number >= -1 && token.number <= ReplyToken::max_length;
      token.type = token.number < 0 ? nil : token.type;
      break;
    default:
      is_valid = false;
  }
  if (!is_valid) {
    return std::unexpected(ReplyError::malformed);
  }
  input.remove_prefix(end + 2);
  return token;
}

// Removes one token with its body from `input`. An error leaves `input` unchanged.
[[nodiscard]] inline std::expected<ReplyToken, ReplyError> take_token(std::string_view& input) {
  std::string_view rest = input;
  auto token = take_header(rest);
  if (token && token->has_body()) {
    const auto size = static_cast<std::size_t>(token->number);
    if (rest.size() < size + 2) {
      return std::unexpected(ReplyError::incomplete);
    }
    if (rest[size] != '\r' || rest[size + 1] != '\n') {
      return std::unexpected(ReplyError::malformed);
    }
    token->text = rest.substr(0, size);
    rest.remove_prefix(size + 2);
  }
  input = rest;
  return token;
}

}  // namespace starling::resp
