// Hexadecimal digits. They are written in lower case, and read in either case.
#pragma once

#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace starling {

inline constexpr std::string_view hex_digits = "0123456789abcdef";

[[nodiscard]] constexpr bool is_lower_hex(std::string_view text) {
  return text.find_first_not_of(hex_digits) == std::string_view::npos;
}

// Appends two digits for each byte of the type: "0a" for std::uint8_t{10}.
void append_hex(std::string& out, std::unsigned_integral auto number) {
  for (std::size_t digit = 2 * sizeof number; digit-- > 0;) {
    out.push_back(hex_digits[(std::uint64_t{number} >> (4 * digit)) & 15U]);
  }
}

[[nodiscard]] std::string to_hex(std::unsigned_integral auto number) {
  std::string text;
  append_hex(text, number);
  return text;
}

[[nodiscard]] inline std::string bytes_to_hex(std::string_view bytes) {
  std::string text;
  text.reserve(2 * bytes.size());
  for (const char byte : bytes) {
    append_hex(text, static_cast<std::uint8_t>(byte));
  }
  return text;
}

// Reads two digits for each byte of the type from the start of `text`.
template <std::unsigned_integral Number>
[[nodiscard]] std::optional<Number> read_hex(std::string_view text) {
  constexpr std::size_t size = 2 * sizeof(Number);
  Number number = 0;
  text = text.substr(0, size);
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number, 16);
  if (text.size() < size || read.ptr != text.data() + size) {
    return std::nullopt;
  }
  return number;
}

[[nodiscard]] inline std::optional<std::string> hex_to_bytes(std::string_view text) {
  std::string bytes;
  for (; !text.empty(); text.remove_prefix(2)) {
    const auto byte = read_hex<std::uint8_t>(text);
    if (!byte) {
      return std::nullopt;
    }
    bytes.push_back(static_cast<char>(*byte));
  }
  return bytes;
}

}  // namespace starling
