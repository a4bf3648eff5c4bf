// Numbers and IDs in the replies of a Redis.
#pragma once

#include <charconv>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

namespace starling::migration {

// The number at the beginning of a text; 0 if there is none.
[[nodiscard]] inline std::uint64_t leading_number(std::string_view text) {
  std::uint64_t value = 0;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

// The two numbers of an ID, which compare as IDs do.
[[nodiscard]] inline std::pair<std::uint64_t, std::uint64_t> id_order(std::string_view id) {
  const std::size_t dash = id.find('-');
  return {leading_number(id),
          dash == std::string_view::npos ? 0 : leading_number(id.substr(dash + 1))};
}

// The next possible ID. Servers before Redis 6.2 know no "(" for an exclusive range.
[[nodiscard]] inline std::string id_after(std::string_view id) {
  const auto [ms, sequence] = id_order(id);
  return sequence == std::numeric_limits<std::uint64_t>::max()
             ? std::to_string(ms + 1) + "-0"
             : std::to_string(ms) + "-" + std::to_string(sequence + 1);
}

}  // namespace starling::migration
