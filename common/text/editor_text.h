// Text as editors save it, on Windows too: with a byte order mark, with CRLF, or in UTF-16.
#pragma once

#include <string_view>

namespace starling {

inline constexpr std::string_view utf8_mark = "\xEF\xBB\xBF";
// The error text that follows the name of a file for which `is_utf16` is true.
inline constexpr std::string_view utf16_problem =
    "is in UTF-16; save it as UTF-8, or convert it with `iconv -f UTF-16 -t UTF-8`";

[[nodiscard]] constexpr bool is_utf16(std::string_view text) {
  return text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF");
}

[[nodiscard]] constexpr std::string_view without_utf8_mark(std::string_view text) {
  return text.substr(text.starts_with(utf8_mark) ? utf8_mark.size() : 0);
}

// The first line, without a byte order mark and without its LF or CRLF.
[[nodiscard]] constexpr std::string_view bare_line(std::string_view text) {
  const std::string_view line = without_utf8_mark(text.substr(0, text.find('\n')));
  return line.substr(0, line.size() - (line.ends_with('\r') ? 1 : 0));
}

}  // namespace starling
