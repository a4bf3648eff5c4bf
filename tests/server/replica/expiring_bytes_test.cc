#include "server/replica/state_machine/eviction/expiring_bytes.h"

#include <cstdint>
#include <limits>

#include <doctest/doctest.h>

namespace starling::replica {
namespace {

TEST_CASE("expiring bytes are due once, and never after their deadline") {
  ExpiringBytes bytes(1000);
  CHECK(bytes.due_ms() == never_expires);
  bytes.add(6000, 10);
  bytes.add(never_expires - 1, 200);
  CHECK(bytes.due_ms() == 1000 + 4096);
  CHECK(bytes.take_due(1000 + 4095) == 0);
  CHECK(bytes.take_due(6000) == 10);
  bytes.add(std::numeric_limits<std::int64_t>::min(), 3);
  CHECK(bytes.take_due(6000) == 3);
  CHECK(bytes.due_ms() == 1000 + (std::int64_t{1} << 31));
}

}  // namespace
}  // namespace starling::replica
