// Parses a line of an export into the commands that restore the key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <starling/command.h>

#include "common/error.h"

namespace starling::cli {

struct ImportLine {
  std::vector<Command> commands;        // none for an empty collection
  std::optional<Command> stream_end{};  // of a line with "last_id": its database and its key
  std::optional<std::int64_t> ttl_ms;
  struct Loss {
    const char* what = "";
    std::uint8_t db = 0;
    std::string key;
  };
  std::optional<Loss> loss{};  // the record has something that no command can store
};

// A line looks like {"db":0,"key":"tags","type":"set","value":["a","b"],"ttl_ms":5000}. `db` is the
// database of a line without "db". The error describes the problem, without the line number.
[[nodiscard]] Expected<ImportLine> parse_ndjson(std::string_view line, std::uint8_t db);

}  // namespace starling::cli
