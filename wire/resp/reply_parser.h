// Builds whole RESP2 replies from a stream of bytes that may be split anywhere.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/resp/reply_token.h"

namespace starling::resp {

struct Reply {
  enum class Kind : std::uint8_t { nil, text, integer, list, error };
  Kind kind = Kind::nil;
  std::string text{};  // for `text` and `error`
  std::int64_t integer = 0;
  std::vector<Reply> parts{};  // for `list`

  [[nodiscard]] bool is_error() const { return kind == Kind::error; }
  [[nodiscard]] bool is_error(std::string_view code) const {  // such as "MOVED"
    return is_error() && text.starts_with(code);
  }
  friend bool operator==(const Reply&, const Reply&) = default;
};

class ReplyParser {
 public:
  static constexpr std::size_t max_depth = 16;
  static constexpr std::int64_t max_parts = 1 << 24;

  // Removes the bytes that it has used from `input`. After `incomplete`, call it again with the
  // rest of `input` and more bytes. After `malformed`, the stream is unusable.
  [[nodiscard]] std::expected<Reply, ReplyError> parse(std::string_view& input);

 private:
  struct OpenList {
    Reply reply;
    std::int64_t missing = 0;
  };
  // Adds a value to the innermost list. Returns the whole reply if that value was its last one.
  std::optional<Reply> add(Reply value);

  std::vector<OpenList> open_;  // the outermost first
};

}  // namespace starling::resp
