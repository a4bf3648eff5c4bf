#include "server/replica/state_machine/eviction/volatile_keys.h"

#include <cstdint>
#include <set>

#include <doctest/doctest.h>

#include "crdt/cell_key.h"

namespace starling::replica {
namespace {

TEST_CASE("samples of volatile keys go round, and have each key once in a round") {
  VolatileKeys keys(1U << 20U);
  const std::set<std::uint64_t> hashes{0, 1, 1ULL << 40U, (1ULL << key_hash_bits) - 1};
  for (const std::uint64_t hash : hashes) {
    keys.put({hash, 5});
    keys.put({hash, 7});
  }
  keys.put({99, 7});
  keys.erase(99);
  for (int round = 0; round < 2; ++round) {
    std::set<std::uint64_t> sampled;
    for (const std::size_t count : {3U, 1U}) {
      for (const VolatileKeys::Key& key : keys.sample(count)) {
        CHECK(key.deadline_ms == 7);
        sampled.insert(key.hash);
      }
    }
    CHECK(sampled == hashes);
  }
  CHECK(keys.sample(100).size() == hashes.size());
}

TEST_CASE("the list of volatile keys turns itself off when they do not fit") {
  VolatileKeys keys(2 * sizeof(VolatileKeys::Key));
  keys.put({1, 5});
  keys.put({2, 5});
  CHECK(keys.is_on());
  keys.put({3, 5});
  CHECK_FALSE(keys.is_on());
  CHECK(keys.sample(1).empty());
}

}  // namespace
}  // namespace starling::replica
