#include "server/replica/memtable/scan_cursors.h"

#include <doctest/doctest.h>

#include "tests/support/memory_store.h"

namespace starling::replica {
namespace {

TEST_CASE("SCAN keeps its eight newest iterators, for a second at most") {
  const MemoryStore store;
  ScanCursors cursors;
  const auto has = [&](std::uint64_t hash) { return cursors.take(hash).snapshot != nullptr; };
  cursors.expire(5'000'000);
  for (std::uint64_t hash = 1; hash <= 9; ++hash) {
    cursors.keep({hash, store.snapshot(), nullptr});
  }
  CHECK_FALSE(has(1));
  CHECK(has(2));
  cursors.expire(5'999'999);
  CHECK(has(9));
  cursors.expire(6'000'000);
  CHECK_FALSE(has(8));
}

}  // namespace
}  // namespace starling::replica
