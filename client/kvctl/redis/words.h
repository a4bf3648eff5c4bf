// The arguments of a Redis command.
#pragma once

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace starling::migration {

using Args = std::vector<std::string>;

[[nodiscard]] inline std::string upper_case(std::string_view text) {
  std::string out(text);
  std::ranges::transform(out, out.begin(),
                         [](unsigned char byte) { return static_cast<char>(std::toupper(byte)); });
  return out;
}

// True if the word is one of the names, which are in upper case.
template <typename... Names>
[[nodiscard]] bool is_word(std::string_view word, Names... names) {
  return ((word.size() == std::string_view(names).size() && upper_case(word) == names) || ...);
}

// 0 if the word is no number.
[[nodiscard]] inline std::int64_t integer_in(std::string_view word) {
  std::int64_t value = 0;
  std::from_chars(word.data(), word.data() + word.size(), value);
  return value;
}

}  // namespace starling::migration
