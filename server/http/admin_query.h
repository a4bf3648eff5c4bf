// Pages that the core answers, in JSON.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>

namespace starling::http {

struct AdminQuery {
  enum class Kind : std::uint8_t { digests, conflicts, why, keys, slow_log, value };
  Kind kind = Kind::digests;
  std::string user{};
  std::uint8_t db = 0;
  std::string key{};      // of `why` and `value`
  std::string pattern{};  // of `keys`; empty: all
  std::uint64_t cursor = 0;
};

// Decodes %XX and + in an argument of a URL. Wrong escapes stay as they are.
[[nodiscard]] std::string unescape(std::string_view text);

struct CoreRefusal {
  std::string text;           // for the reader of the page
  bool is_forbidden = false;  // otherwise a later attempt may succeed
};
using CoreAnswer = std::expected<std::string, CoreRefusal>;  // JSON
// Calls `done` on any thread. May be called from any thread.
using AskCore = std::function<void(AdminQuery, std::function<void(CoreAnswer)> done)>;

}  // namespace starling::http
