#include "server/http/admin_query.h"

#include <charconv>

namespace starling::http {

std::optional<AdminQuery::Kind> query_of(std::string_view path) {
  using enum AdminQuery::Kind;
  return path == "/digests"     ? std::optional(digests)
         : path == "/conflicts" ? std::optional(conflicts)
         : path == "/why"       ? std::optional(why)
                                : std::nullopt;
}

std::string unescape(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned char byte = 0;
    if (text[i] == '%' && i + 2 < text.size() &&
        std::from_chars(&text[i + 1], &text[i + 1] + 2, byte, 16).ptr == &text[i + 1] + 2) {
      plain += static_cast<char>(byte);
      i += 2;
    } else {
      plain += text[i] == '+' ? ' ' : text[i];
    }
  }
  return plain;
}

}  // namespace starling::http
