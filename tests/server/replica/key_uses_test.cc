#include "server/replica/objects/key_uses.h"

#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "crdt/cell_key.h"

namespace starling::replica {
namespace {

std::uint64_t used_key(int number) { return hash_key(ObjectKey{0, std::to_string(number)}); }

KeyUses uses_with(std::size_t bytes, std::uint64_t keys) {
  KeyUses uses;
  uses.reserve(bytes);
  uses.expect_keys(keys);
  return uses;
}

TEST_CASE("a key is reported once an epoch, and a write is not reported") {
  KeyUses uses = uses_with(4096, 64'000);
  uses.note_write(used_key(1));
  CHECK_FALSE(uses.has_report());
  uses.note_use(used_key(2));
  uses.note_use(used_key(2));
  CHECK(uses.take_report().size() == 8);
  uses.begin_epoch();
  uses.note_use(used_key(2));
  CHECK(uses.take_report().size() == 8);
  CHECK(uses.rank(used_key(2)) > uses.rank(used_key(1)));
  CHECK(uses.rank(used_key(1)) > uses.rank(used_key(3)));
}

TEST_CASE("a table of uses that is too small keeps the recent keys, also when it grows") {
  KeyUses uses = uses_with(4096, 1000);
  for (int key = 0; key < 10'000; ++key) {
    uses.note_use(used_key(key));
  }
  uses.reserve(1u << 16);
  int old = 0;
  for (int key = 0; key < 100; ++key) {
    CHECK(uses.rank(used_key(9999 - key)) > 0);
    old += uses.rank(used_key(key)) > 0 ? 1 : 0;
  }
  CHECK(old < 5);  // by equal tags
}

TEST_CASE("a member learns a frequency from a report, and the frequency of a resting key falls") {
  KeyUses reader = uses_with(4096, 1000);
  KeyUses other = uses_with(4096, 1000);
  reader.set_ranks_by_frequency(true);
  other.set_ranks_by_frequency(true);
  for (int use = 0; use < 1000; ++use) {
    reader.note_use(used_key(1));
  }
  const unsigned frequency = reader.frequency(used_key(1));
  CHECK((frequency >= 7 && frequency <= 13));
  other.merge(reader.take_report() + "cut");
  CHECK(other.frequency(used_key(1)) == frequency);
  for (int epoch = 0; epoch < 512; ++epoch) {
    other.begin_epoch();
  }
  CHECK(other.frequency(used_key(1)) == frequency - 2);
}

}  // namespace
}  // namespace starling::replica
