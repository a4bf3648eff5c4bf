#include "server/replica/memtable/stored/bloom_filter.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <doctest/doctest.h>

#include "server/replica/base/splitmix.h"

namespace starling::replica {
namespace {

TEST_CASE("a filter has all of its keys and few others, and grows in small steps") {
  constexpr std::uint64_t keys = 200'000;
  BloomFilter filter(64u << 20);
  std::size_t largest_step = 0;
  for (std::uint64_t i = 0; i < keys; ++i) {
    const std::size_t before = filter.bytes();
    filter.add(splitmix64(i));
    largest_step = std::max(largest_step, filter.bytes() - before);
  }
  CHECK(filter.bytes() > 1'000'000);
  CHECK(largest_step <= 4096);
  std::uint64_t own = 0;
  std::uint64_t others = 0;
  for (std::uint64_t i = 0; i < keys; ++i) {
    own += filter.has(splitmix64(i)) ? 1 : 0;
    others += filter.has(splitmix64(keys + i)) ? 1 : 0;
  }
  CHECK(own == keys);
  CHECK(others < keys / 100);
}

TEST_CASE("a filter at its bound still tells most keys apart with six bits for each") {
  for (const std::size_t bound : {25'000, 40'000, 60'000, 85'000}) {
    CAPTURE(bound);
    const std::uint64_t keys = bound * 8 / 6;
    BloomFilter filter(bound);
    for (std::uint64_t i = 0; i < keys; ++i) {
      filter.add(splitmix64(i));
    }
    std::uint64_t others = 0;
    for (std::uint64_t i = 0; i < keys; ++i) {
      REQUIRE(filter.has(splitmix64(i)));
      others += filter.has(splitmix64(keys + i)) ? 1 : 0;
    }
    CHECK(others < keys / 3);
  }
}

TEST_CASE("a filter with far too many keys has everything, and frees its memory") {
  BloomFilter filter(10'000);
  for (std::uint64_t i = 0; i < 30'000; ++i) {
    filter.add(splitmix64(i));
    REQUIRE(filter.bytes() <= 10'000);
  }
  CHECK(filter.bytes() == 0);
  CHECK(filter.has(1));
}

TEST_CASE("a filter has the key that it has just missed, once it is added or joined") {
  replica::BloomFilter filter(1u << 20);
  replica::BloomFilter other(1u << 20);
  CHECK_FALSE(filter.has(1));
  filter.add(1);
  CHECK(filter.has(1));
  other.add(2);
  CHECK_FALSE(filter.has(2));
  filter.join(other);
  CHECK(filter.has(2));
}

}  // namespace
}  // namespace starling::replica
