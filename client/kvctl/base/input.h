// Reads and parses user input: files, numbers and command lines.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"

namespace starling::cli {

// Reads a whole file, or standard input for "-". The error is a sentence with the path.
[[nodiscard]] Expected<std::string> read_whole(const std::string& path);

[[nodiscard]] std::optional<std::int64_t> parse_count(std::string_view text);  // >= 0

// Splits a line into words as a shell does. Single quotes keep their text as it is. Double quotes
// know \n \t \r \\ \" \xHH. Outside quotes, a backslash keeps the next character as it is.
// Example: set 'my key' "a\tb" gives three words. An empty line or a # comment gives none.
[[nodiscard]] Expected<std::vector<std::string>> split_words(std::string_view line);

// "10s", "500ms", "2m", "1h"
[[nodiscard]] std::optional<std::chrono::milliseconds> parse_duration(std::string_view text);

}  // namespace starling::cli
