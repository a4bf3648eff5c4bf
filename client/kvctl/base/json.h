// Formats bytes, answers and failures as JSON. This header does not include the JSON library.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/kvctl/base/command.h"

namespace starling::cli {

// Returns a JSON string, or {"b64":"..."} if the bytes are not UTF-8.
[[nodiscard]] std::string json_bytes(std::string_view bytes);
// {"key":...,"result":...}
[[nodiscard]] std::string json_result(Show show, std::string_view key, const Value& value);
[[nodiscard]] std::string json_failure(std::string_view code, std::string_view what,
                                       std::string_view where, std::string_view cause,
                                       std::string_view advice);

// Returns a document of the JSON library as one line. Bytes that are not UTF-8, as a path or an
// argument may have them, become U+FFFD; a plain dump() would throw.
template <typename Json>
[[nodiscard]] std::string json_line(const Json& document) {
  return document.dump(-1, ' ', false, Json::error_handler_t::replace);
}

// Returns the "sentences" array in the answer to `why`. Empty if there is none.
[[nodiscard]] std::vector<std::string> json_sentences(std::string_view json);

}  // namespace starling::cli
