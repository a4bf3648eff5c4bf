#include "crdt/coded_symbols.h"

#include <algorithm>
#include <random>
#include <vector>

#include <doctest/doctest.h>

namespace starling {
namespace {

using Numbers = std::vector<std::uint64_t>;

struct Sets {
  CodedSymbols here;
  CodedSymbols there;
  Numbers only_here;
  Numbers only_there;
};

Sets sets(std::size_t same, std::size_t different, std::size_t symbols, std::uint64_t seed) {
  std::mt19937_64 random(seed);
  Sets sets{CodedSymbols(symbols), CodedSymbols(symbols), {}, {}};
  for (std::size_t i = 0; i < same; ++i) {
    const std::uint64_t number = random();
    sets.here.add(number);
    sets.there.add(number);
  }
  for (std::size_t i = 0; i < different; ++i) {
    const std::uint64_t number = random();
    const bool here = random() % 3 == 0;
    (here ? sets.here : sets.there).add(number);
    (here ? sets.only_here : sets.only_there).push_back(number);
  }
  std::ranges::sort(sets.only_here);
  std::ranges::sort(sets.only_there);
  return sets;
}

TEST_CASE("the difference of two sets decodes from twice as many symbols, at any set size") {
  for (const std::size_t different : {0u, 1u, 2u, 10u, 100u, 3000u}) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      CAPTURE(different);
      CAPTURE(seed);
      const Sets two = sets(20'000, different, 2 * different + 24, seed);
      const auto there = CodedSymbols::decode(two.there.encode());
      REQUIRE(there);
      auto found = two.here.against(*there);
      REQUIRE(found);
      std::ranges::sort(found->here);
      std::ranges::sort(found->there);
      CHECK(found->here == two.only_here);
      CHECK(found->there == two.only_there);
    }
  }
}

TEST_CASE("too few symbols say so, and never name a number that is in both sets") {
  std::size_t answers = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const Sets two = sets(1000, 100, 90 + seed % 30, seed);
    if (const auto found = two.here.against(two.there)) {
      ++answers;
      CHECK(found->here.size() == two.only_here.size());
      CHECK(found->there.size() == two.only_there.size());
    }
  }
  CHECK(answers < 20);
}

TEST_CASE("a symbol takes about 14 bytes, whatever the sets hold") {
  const Sets two = sets(200'000, 0, 150, 1);
  CHECK(two.here.encode().size() < 150 * 15);
}

TEST_CASE("damaged symbols are refused or decode to something, and nothing worse") {
  const std::string good = sets(100, 10, 40, 1).here.encode();
  const Sets other = sets(100, 10, 40, 2);
  std::mt19937 random(1);
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes = good.substr(0, random() % (good.size() + 1));
    for (unsigned flips = random() % 4; flips > 0 && !bytes.empty(); --flips) {
      bytes[random() % bytes.size()] = static_cast<char>(random());
    }
    const auto decoded = CodedSymbols::decode(bytes);
    if (decoded && decoded->size() == other.here.size()) {
      (void)other.here.against(*decoded);
    }
  }
}

TEST_CASE("symbols that are too few tell the size of the difference") {
  for (const std::size_t different : {1'000u, 300'000u}) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
      CAPTURE(seed);
      const Sets two = sets(20'000, different, 256, seed);
      const auto about = [](std::size_t size) {
        return doctest::Approx(static_cast<double>(size)).epsilon(0.3);
      };
      CHECK(two.here.estimate_difference(two.there) == about(different));
      CHECK(two.here.estimate_difference(CodedSymbols(256)) == about(two.here.numbers()));
    }
  }
}

}  // namespace
}  // namespace starling
