// Which members `kvctl verify` outvotes, and which one it copies.
#include "client/kvctl/commands/health/vote.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace starling::cli {
namespace {

// Each text is the data of a member, with one character for each key.
Vote vote_among(const std::vector<std::string>& data, std::size_t unreachable = 0) {
  std::vector<ComparedPair> pairs;
  for (std::size_t one = 0; one < data.size(); ++one) {
    for (std::size_t other = one + 1; other < data.size(); ++other) {
      pairs.push_back({one, other, {}});
      for (std::size_t key = 0; key < data[one].size(); ++key) {
        if (data[one][key] != data[other][key]) {
          pairs.back().found.diverged.insert(std::to_string(key));
        }
      }
    }
  }
  return count_votes(pairs, data.size(), data.size() + unreachable);
}

TEST_CASE("the source of a repair is in the majority for every key") {
  const Vote vote = vote_among({"x.", ".x", ".."});
  CHECK(vote.outvoted == std::vector<std::size_t>{0, 1});
  CHECK(vote.source == 2);
  CHECK_FALSE(vote_among({"x..", ".x.", "..x"}).source);
  CHECK_FALSE(vote_among({"xa", ".b", ".c"}).source);
}

TEST_CASE("unreachable members count against a majority") {
  CHECK(vote_among({"x", ".", "."}, 1).outvoted.empty());
  CHECK(vote_among({"x", ".", ".", "."}, 1).outvoted == std::vector<std::size_t>{0});
}

TEST_CASE("a member that lags has no vote") {
  const Vote vote =
      count_votes({{0, 1, {"", {"k"}}}, {0, 2, {"", {"k"}}}, {1, 2, {"c", {}}}}, 3, 3);
  CHECK(vote.outvoted.empty());
  CHECK_FALSE(vote.source);
}

TEST_CASE("two members do not agree on a key that could not be compared between them") {
  const Vote vote =
      count_votes({{0, 1, {"", {"k"}}}, {0, 2, {"", {"k"}}}, {1, 2, {"", {}, {{"k", {}}}}}}, 3, 3);
  CHECK(vote.outvoted.empty());
  CHECK_FALSE(vote.source);
}

TEST_CASE("a member with a key that could not be compared is no source") {
  const MemberComparison both{"", {"quiet"}, {{"hot", {}}}};
  const Vote vote =
      count_votes({{0, 1, both}, {0, 2, {"", {}, {{"hot", {}}}}}, {1, 2, {"", {"quiet"}}}}, 3, 3);
  CHECK(vote.outvoted == std::vector<std::size_t>{1});
  CHECK(vote.source == 2);
}

}  // namespace
}  // namespace starling::cli
