#include "server/replica/checkpoint/row_sorter.h"

#include <algorithm>
#include <map>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include "tests/server/replica/test_store.h"

namespace starling::test {
namespace {

// Many keys come twice, share their first 16 bytes, or differ only by zeros at their end.
void check_sort(TestStore& store, std::size_t memory_bytes) {
  replica::RowSorter sorter(store, memory_bytes);
  std::map<std::string, std::string> expected;
  std::mt19937 random(1);
  for (int i = 0; i < 5'000; ++i) {
    std::string key(random() % 20, '\xF0');
    key += std::to_string(random() % 50);
    key.append(random() % 3, '\0');
    std::string& winner = expected[key];
    if (random() % 2 == 0) {
      sorter.erase(key);
    } else {
      const std::string value(random() % 3, 'v');
      sorter.put(key, value);
      winner = std::max(winner, "+" + value);
    }
  }
  const auto rows = sorter.rows();
  for (const auto& [key, value] : expected) {
    REQUIRE(rows->valid());
    REQUIRE(rows->key() == key);
    REQUIRE(rows->value() == value);
    rows->next();
  }
  CHECK_FALSE(rows->valid());
}

TEST_CASE("a sorter gives each key once and in order, and a put wins over an erase") {
  TestStore store;
  SUBCASE("in memory") {
    check_sort(store, 1u << 20);
    CHECK(store.side_files == 0);
  }
  SUBCASE("through three levels of side files") {
    check_sort(store, 200);
    CHECK(store.side_files > 16 * 16);
  }
  SUBCASE("on a full disk, which it rarely tries") {
    store.full = true;
    check_sort(store, 200);
    CHECK(store.side_files < 12);
  }
}

}  // namespace
}  // namespace starling::test
