// UTF-8 by RFC 3629: no overlong forms, no surrogates, nothing above U+10FFFF.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace starling {

[[nodiscard]] constexpr bool is_utf8_continuation(char byte) {
  return (static_cast<std::uint8_t>(byte) & 0xC0U) == 0x80U;
}

struct Utf8Character {
  char32_t code = 0;
  std::size_t size = 0;  // in bytes; 0 if there is no valid character
};

[[nodiscard]] constexpr Utf8Character first_utf8_character(std::string_view bytes) {
  if (bytes.empty()) {
    return {};
  }
  const auto lead = static_cast<std::uint8_t>(bytes[0]);
  if (lead < 0x80) {
    return {lead, 1};
  }
  const std::size_t size = lead >= 0xF0 ? 4 : lead >= 0xE0 ? 3 : 2;
  if (lead < 0xC2 || lead > 0xF4 || bytes.size() < size) {
    return {};
  }
  char32_t code = lead & (0x7FU >> size);
  for (const char byte : bytes.substr(1, size - 1)) {
    if (!is_utf8_continuation(byte)) {
      return {};
    }
    code = (code << 6U) | (static_cast<std::uint8_t>(byte) & 0x3FU);
  }
  const bool overlong = (size == 3 && code < 0x800) || (size == 4 && code < 0x10000);
  const bool surrogate = code >= 0xD800 && code <= 0xDFFF;
  return overlong || surrogate || code > 0x10FFFF ? Utf8Character{} : Utf8Character{code, size};
}

[[nodiscard]] constexpr bool is_utf8(std::string_view bytes) {
  while (const std::size_t size = first_utf8_character(bytes).size) {
    bytes.remove_prefix(size);
  }
  return bytes.empty();
}

// Counts characters, not bytes: 2 for "µs".
[[nodiscard]] constexpr std::size_t utf8_length(std::string_view text) {
  return text.size() - static_cast<std::size_t>(std::ranges::count_if(text, is_utf8_continuation));
}

}  // namespace starling
