#include "server/resp/table/sort_options.h"

#include <algorithm>
#include <array>

#include "server/resp/call.h"

namespace starling::resp {

std::vector<SortOption> sort_options(std::span<const std::string_view> args) {
  using enum SortOption::Name;
  struct Syntax {
    std::string_view word;
    SortOption::Name name;
    std::size_t arguments;
  };
  static constexpr auto known = std::to_array<Syntax>({
      {"ASC", asc, 0},
      {"DESC", desc, 0},
      {"ALPHA", alpha, 0},
      {"LIMIT", limit, 2},
      {"STORE", store, 1},
      {"BY", by, 1},
      {"GET", get, 1},
  });
  std::vector<SortOption> options;
  for (std::size_t i = 2; i < args.size(); ++i) {
    const auto* const found = std::ranges::find_if(known, [&](const Syntax& syntax) {
      return is_word(args[i], syntax.word) && i + syntax.arguments < args.size();
    });
    if (found == known.end()) {
      options.push_back({unknown, i + 1});
    } else {
      options.push_back({found->name, i + 1});
      i += found->arguments;
    }
  }
  return options;
}

}  // namespace starling::resp
