#include "server/replica/base/bytes_json.h"

#include <algorithm>

#include "common/text/base64.h"
#include "common/text/utf8.h"

namespace starling::replica {
namespace {

// True if escapes would make a large text too long for a message. One escaped byte takes up to six,
// for example \u0001.
bool grows_too_much(std::string_view text) {
  constexpr std::size_t large = 1u << 20;
  const auto is_escaped = [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; };
  return text.size() >= large &&
         static_cast<std::size_t>(std::ranges::count_if(text, is_escaped)) > text.size() / 16;
}

}  // namespace

void write_bytes(JsonWriter& json, std::string_view bytes) {
  if (is_utf8(bytes) && !grows_too_much(bytes)) {
    json.value(bytes);
    return;
  }
  json.begin_object().key("b64").value(to_base64(bytes)).end_object();
}

}  // namespace starling::replica
