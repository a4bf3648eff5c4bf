// Decides which members are wrong when stored data has diverged, for `kvctl verify`.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "client/kvctl/commands/health/member_comparison.h"

namespace starling::cli {

struct Vote {
  std::vector<std::size_t> outvoted;  // a majority agrees on a key that they have differently
  // A member that is in the majority for every key that differs or is not compared. Empty if there
  // is none.
  std::optional<std::size_t> source;
};

// `pairs` has each pair of the `compared` members once. A majority is more than half of
// `all_members`, which also counts the unreachable ones. Two members agree on a key only if they
// were seen to have it equal.
[[nodiscard]] Vote count_votes(const std::vector<ComparedPair>& pairs, std::size_t compared,
                               std::size_t all_members);

}  // namespace starling::cli
