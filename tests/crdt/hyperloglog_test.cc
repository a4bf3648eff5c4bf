#include "crdt/types/hyperloglog.h"

#include <string>

#include <doctest/doctest.h>

#include "tests/crdt/lattice_laws.h"
#include "tests/crdt/property.h"
#include "tests/crdt/random_values.h"

namespace starling::test {
namespace {

HyperLogLog counted(std::size_t first, std::size_t end) {
  HyperLogLog value;
  for (std::size_t i = first; i < end; ++i) {
    value.add(std::to_string(i));
  }
  return value;
}

HyperLogLog random_value() {
  const std::size_t first = number(0, 3000);
  return counted(first, first + number(0, 1) * number(0, 40) + number(0, 1) * number(0, 300));
}

HyperLogLog merged_counts(HyperLogLog a, const HyperLogLog& b) {
  a.join(b);
  return a;
}

// Writes a value to cells and reads it back.
HyperLogLog through_cells(const HyperLogLog& value) {
  HyperLogLog read;
  for (std::size_t i = 0; i < HyperLogLog::chunk_count; ++i) {
    read.join_chunk(i, value.chunk(i));
  }
  return read;
}

}  // namespace

TEST_CASE("a test of one register in a root or chunk agrees with the unpacked registers") {
  for (const std::size_t elements : {100U, 3000U, 50'000U}) {
    const HyperLogLog value = counted(0, elements);
    const bool has_root = value.used() <= HyperLogLog::max_in_root;
    const auto covers = has_root ? HyperLogLog::root_covers : HyperLogLog::chunk_covers;
    for (std::size_t index = 0; index < 4 * HyperLogLog::chunk_registers; ++index) {
      const std::string bytes =
          has_root ? value.root() : value.chunk(index / HyperLogLog::chunk_registers);
      const std::size_t rank = value.rank(index);
      CAPTURE(index);
      CHECK((rank == 0 || covers(bytes, {index, rank})));
      CHECK_FALSE(covers(bytes, {index, rank + 1}));
    }
  }
}

TEST_CASE("a chunk that is raised in place has the bytes of one that is encoded anew") {
  HyperLogLog value;
  std::size_t conversions = 0;
  for (int i = 0; i < 20'000; ++i) {
    const auto wanted = HyperLogLog::register_of(std::to_string(i));
    const std::size_t chunk = wanted.index / HyperLogLog::chunk_registers;
    if (value.rank(wanted.index) < wanted.rank) {
      const auto raised = HyperLogLog::raised_chunk(value.chunk(chunk), wanted);
      value.add(std::to_string(i));
      conversions += raised ? 0U : 1U;
      REQUIRE((!raised || *raised == value.chunk(chunk)));
    }
  }
  CHECK(conversions == HyperLogLog::chunk_count);
}

TEST_CASE("the estimate is that of Redis 7.0.15 for the same elements") {
  HyperLogLog value;
  std::size_t next = 0;
  for (const auto& [elements, count] :
       {std::pair{0, 0}, std::pair{1, 1}, std::pair{10, 10}, std::pair{100, 100},
        std::pair{1000, 1001}, std::pair{10'000, 9987}, std::pair{100'000, 99'565},
        std::pair{1'000'000, 1'009'972}}) {
    for (; next < static_cast<std::size_t>(elements); ++next) {
      value.add(std::to_string(next));
    }
    CHECK(value.count() == static_cast<std::uint64_t>(count));
  }
}

TEST_CASE("registers are a lattice") {
  check_join_laws("HyperLogLog", random_value, merged_counts);
  CHECK(merged_counts(counted(0, 500), counted(300, 900)) == counted(0, 900));
}

TEST_CASE("a value comes back from its cells and from Redis's form, small or large") {
  check_property("registers, there and back", 300, [] {
    const HyperLogLog value = random_value();
    RC_ASSERT(through_cells(value) == value);
    if (value.used() <= HyperLogLog::max_in_root) {
      HyperLogLog read;
      read.join_root(value.root());
      RC_ASSERT(read == value);
      RC_ASSERT(value.root().size() == 3 * value.used());
    }
    const std::string string = value.redis_string();
    RC_ASSERT(HyperLogLog::from_redis_string(string) == value);
  });
  const HyperLogLog large = counted(0, 200'000);
  CHECK(through_cells(large) == large);
  CHECK(HyperLogLog::from_redis_string(large.redis_string()) == large);
  CHECK(large.chunk(0).size() == 192);
  CHECK(large.redis_string().size() == 12'304);
}

TEST_CASE("bytes that make no sense count as nothing, and raise no register beyond its range") {
  check_property("hostile registers", 2'000, [] {
    const std::string bytes = *rc::gen::container<std::string>(rc::gen::arbitrary<char>());
    HyperLogLog value;
    value.join_root(bytes);
    value.join_chunk(number(0, 255), bytes);
    (void)HyperLogLog::from_redis_string("HYLL" + std::string(1, '\x01') + bytes);
    for (std::size_t i = 0; i < HyperLogLog::register_count; ++i) {
      RC_ASSERT(value.rank(i) <= 51);
    }
    RC_ASSERT(HyperLogLog::from_redis_string(value.redis_string()) == value);
  });
  CHECK_FALSE(HyperLogLog::from_redis_string(""));
  CHECK_FALSE(HyperLogLog::from_redis_string("HYLL"));
  CHECK_FALSE(HyperLogLog::from_redis_string(counted(0, 9).redis_string() + "x"));
}

}  // namespace starling::test
