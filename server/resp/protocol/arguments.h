// The arguments of a request. The first one names the command.
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace starling::resp {

using Args = std::span<const std::string_view>;

[[nodiscard]] inline std::vector<std::string_view> views(const std::vector<std::string>& args) {
  return {args.begin(), args.end()};
}

[[nodiscard]] inline std::size_t bytes_of(Args args) {
  std::size_t bytes = 0;
  for (const std::string_view word : args) {
    bytes += word.size();
  }
  return bytes;
}

// Compares without regard to case, as Redis does for option words.
[[nodiscard]] inline bool is_word(std::string_view argument, std::string_view upper_case_word) {
  return std::ranges::equal(argument, upper_case_word, [](char given, char wanted) {
    return (given >= 'a' && given <= 'z' ? given - 'a' + 'A' : given) == wanted;
  });
}

}  // namespace starling::resp
