#include "client/kvctl/commands/health/vote.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>
#include <string>

namespace starling::cli {

Vote count_votes(const std::vector<ComparedPair>& pairs, std::size_t compared,
                 std::size_t all_members) {
  std::set<std::string> keys;
  for (const ComparedPair& pair : pairs) {
    keys.insert(pair.found.diverged.begin(), pair.found.diverged.end());
    std::ranges::copy(std::views::keys(pair.found.uncompared), std::inserter(keys, keys.end()));
  }
  std::set<std::size_t> outvoted;
  std::vector<std::size_t> majorities(compared);  // the number of keys for which it is in one
  for (const std::string& key : keys) {
    std::vector<std::size_t> votes(compared, 1);
    for (const auto& [one, other, found] : pairs) {
      if (found.lagging.empty() && !found.diverged.contains(key) &&
          !found.uncompared.contains(key)) {
        ++votes[one];
        ++votes[other];
      }
    }
    const auto wins = [&](std::size_t member) { return 2 * votes[member] > all_members; };
    for (const auto& [one, other, found] : pairs) {
      if (found.diverged.contains(key) && wins(one) != wins(other)) {
        outvoted.insert(wins(one) ? other : one);
      }
    }
    for (std::size_t member = 0; member < compared; ++member) {
      majorities[member] += wins(member) ? 1 : 0;
    }
  }
  Vote vote{.outvoted = {outvoted.begin(), outvoted.end()}, .source = {}};
  for (std::size_t member = 0; member < compared && !vote.source; ++member) {
    if (majorities[member] == keys.size()) {
      vote.source = member;
    }
  }
  return vote;
}

}  // namespace starling::cli
