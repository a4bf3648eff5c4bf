// A hash map that grows in small steps.
#include "server/replica/base/linear_hash_map.h"

#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <string>

#include <doctest/doctest.h>

namespace starling::test {
namespace {

using replica::LinearHashMap;
using Numbers = LinearHashMap<std::uint64_t, std::uint64_t>;

// std::hash returns the number itself, so this function mixes its bits.
std::uint64_t scattered(std::uint64_t i) { return i * 0x9e3779b97f4a7c15; }

TEST_CASE("a linear hash map holds what a map would") {
  std::mt19937_64 random(7);
  Numbers numbers;
  std::map<std::uint64_t, std::uint64_t> model;
  for (int step = 0; step < 200'000; ++step) {
    const std::uint64_t key = scattered(random() % 30'000);
    if (random() % 3 != 0) {
      CHECK(numbers.try_emplace(key, step).second == model.try_emplace(key, step).second);
    } else if (const auto found = numbers.find(key); found != numbers.end()) {
      CHECK(found->second == model.extract(key).mapped());
      numbers.erase(found);
    }
  }
  CHECK(numbers.size() == model.size());
  std::map<std::uint64_t, std::uint64_t> content;
  for (const auto& [key, value] : std::as_const(numbers)) {
    CHECK(content.emplace(key, value).second);
  }
  CHECK(content == model);
}

TEST_CASE("a linear hash map that grows leaves its elements where they are") {
  Numbers numbers;
  std::map<std::uint64_t, const Numbers::value_type*> places;
  for (std::uint64_t i = 0; i < 100'000; ++i) {
    const auto [it, fresh] = numbers.try_emplace(scattered(i), i);
    REQUIRE(fresh);
    places.emplace(i, &*it);
  }
  for (const auto& [i, place] : places) {
    REQUIRE(&*numbers.find(scattered(i)) == place);
  }
}

TEST_CASE("a linear hash map can be emptied element by element") {
  Numbers numbers;
  for (std::uint64_t i = 0; i < 20'000; ++i) {
    numbers.try_emplace(scattered(i), i);
  }
  std::set<std::uint64_t> erased;
  for (auto next = numbers.begin(); next != numbers.end(); numbers.erase(next++)) {
    erased.insert(next->second);
  }
  CHECK(erased.size() == 20'000);
  CHECK(numbers.empty());
  CHECK(numbers.begin() == numbers.end());
}

}  // namespace
}  // namespace starling::test
