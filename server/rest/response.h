// The status line and the headers of a response.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace starling::rest {

// No text may contain a line break.
struct ResponseHeader {
  enum class Content : std::uint8_t { json, events, preflight };

  int status = 200;
  Content content = Content::json;
  std::size_t length = 0;              // of JSON; a stream of events ends with its connection
  std::string_view allowed_origin{};   // empty: no CORS
  std::string_view allowed_headers{};  // of a preflight
  std::string_view sync_token{};
  bool keeps_alive = false;
};

[[nodiscard]] std::string to_text(const ResponseHeader& header);

}  // namespace starling::rest
