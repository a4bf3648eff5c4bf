#include "server/http/admin_query.h"

#include <algorithm>

#include "wire/text/percent.h"

namespace starling::http {

std::optional<AdminQuery::Kind> query_of(std::string_view path) {
  using enum AdminQuery::Kind;
  return path == "/digests"     ? std::optional(digests)
         : path == "/conflicts" ? std::optional(conflicts)
         : path == "/why"       ? std::optional(why)
                                : std::nullopt;
}

std::string unescape(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '+', ' ');
  return percent_decode(spaced).bytes;
}

}  // namespace starling::http
