// Splits the arguments of SORT into options. The command, its permissions and its locks all use
// this split, so they agree on the keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace starling::resp {

// `SORT ids BY STORE LIMIT 0 5` has the options {by, 3} and {limit, 5}: the argument of an option
// is no option, even if it is spelled like one.
struct SortOption {
  // `unknown` is any other word, and an option that lacks an argument.
  enum class Name : std::uint8_t { asc, desc, alpha, limit, store, by, get, unknown };
  Name name = Name::unknown;
  std::size_t argument = 0;  // the index behind its name
};

// `args` is the whole request.
[[nodiscard]] std::vector<SortOption> sort_options(std::span<const std::string_view> args);

}  // namespace starling::resp
