#include "server/http/admin_query.h"

#include <algorithm>

#include "common/text/percent.h"

namespace starling::http {

std::string unescape(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '+', ' ');
  return percent_decode(spaced).bytes;
}

}  // namespace starling::http
