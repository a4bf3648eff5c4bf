// Pages that the core answers, in JSON.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "server/http/page_access.h"

namespace starling::http {

struct AdminQuery {
  enum class Kind : std::uint8_t { digests, conflicts, why };
  Kind kind = Kind::digests;
  std::uint8_t db = 0;
  std::string key{};
};

// The query of a path; empty if the core has no part in it.
[[nodiscard]] std::optional<AdminQuery::Kind> query_of(std::string_view path);

// Decodes %XX and + in an argument of a URL. Wrong escapes stay as they are.
[[nodiscard]] std::string unescape(std::string_view text);

// JSON, or a sentence for the reader of the page.
using CoreAnswer = std::expected<std::string, std::string>;
// Calls `done` on any thread. May be called from any thread.
using AskCore = std::function<void(AdminQuery, std::function<void(CoreAnswer)> done)>;

}  // namespace starling::http
