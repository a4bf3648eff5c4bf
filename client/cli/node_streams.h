// Finds the streams of a node whose last ID the lines of an export do not tell.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/command_table.h"

namespace starling::cli {

struct StreamEnd {
  std::uint8_t db = 0;
  std::string key;
  std::string last_id;
  bool is_empty = false;
  std::optional<std::int64_t> ttl_ms{};
};

// The streams that have no entries, or whose newest entry was deleted. Asks the door for Redis
// clients, so it finds those of the databases 0 to 15. The error is a sentence.
[[nodiscard]] std::expected<std::vector<StreamEnd>, std::string> find_stream_ends(Session& session);

}  // namespace starling::cli
