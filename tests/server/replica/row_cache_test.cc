#include "server/replica/memtable/row_cache.h"

#include <random>
#include <string>

#include <doctest/doctest.h>

#include "tests/server/replica/test_store.h"

namespace starling::test {
namespace {

using replica::RowCache;

std::string numbered_row(std::uint64_t number) { return "r" + std::to_string(10'000 + number); }

// The rows with even numbers below 2,000.
void write_even_rows(Store& store) {
  const auto writer = store.begin_checkpoint(0);
  REQUIRE(writer);
  for (std::uint64_t i = 0; i < 2000; i += 2) {
    REQUIRE((*writer)->put(numbered_row(i), std::string(i % 500 == 100 ? 20'000 : i % 50, 'v')));
  }
  REQUIRE((*writer)->ingest());
}

TEST_CASE("a scan through the row cache has the rows of the state, however small the cache is") {
  MemoryStore store;
  write_even_rows(store);
  const auto state = store.snapshot();
  for (const std::size_t most_bytes : {0U, 4'000U, 40'000U, 4'000'000U}) {
    CAPTURE(most_bytes);
    std::mt19937 random(most_bytes);
    RowCache cache([&] { return store.snapshot(); }, most_bytes);
    for (int scan = 0; scan < 300; ++scan) {
      std::uint64_t number = random() % 2100;
      const auto wanted = state->scan(numbered_row(number), "s");
      const auto got = cache.scan(numbered_row(number), "s");
      for (auto steps = random() % 300; steps > 0 && wanted->valid(); --steps, number += 2) {
        REQUIRE(got->valid());
        REQUIRE(got->key() == wanted->key());
        REQUIRE(got->value() == wanted->value());
        if (random() % 16 == 0) {
          (void)cache.scan(numbered_row(random() % 2000), "s");  // may evict the range of `got`
          number += random() % 30;
          const std::string key = random() % 40 == 0 ? "t" : numbered_row(number);
          wanted->seek(key);
          got->seek(key);
        } else {
          wanted->next();
          got->next();
        }
      }
      REQUIRE(got->valid() == wanted->valid());
      REQUIRE(got->status());
      REQUIRE(cache.bytes() <= most_bytes);
    }
  }
}

TEST_CASE("scans that continue each other, or find nothing again, share their iterators") {
  TestStore store;
  write_even_rows(store);
  RowCache cache([&] { return store.snapshot(); }, 1U << 20);
  for (std::uint64_t i = 0; i < 2000; i += 2) {
    CHECK(cache.scan(numbered_row(i), "s")->valid());
    CHECK_FALSE(cache.scan("x", "y")->valid());
  }
  CHECK(store.scans < 20);
}

TEST_CASE("the row cache does not take a failed read for the end of the rows") {
  MemoryStore store;
  write_even_rows(store);
  RowCache cache([&] { return store.cached_snapshot(); }, 1U << 20);
  store.set_far(true, 1);
  const auto rows = cache.scan(numbered_row(0), "s");
  REQUIRE(rows->valid());
  CHECK(rows->status());  // the failure lies behind this row
  store.set_far(true, 0);
  const auto failed = cache.scan(numbered_row(1), "s");
  CHECK_FALSE(failed->valid());
  CHECK_FALSE(failed->status());
  store.set_far(false);
  const auto again = cache.scan(numbered_row(1), "s");
  REQUIRE(again->valid());
  CHECK(again->key() == numbered_row(2));
}

}  // namespace
}  // namespace starling::test
