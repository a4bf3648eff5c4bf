#include "server/replica/replication/round_trip.h"

#include <doctest/doctest.h>

namespace starling::replica {
namespace {

TEST_CASE("a round trip leaves out the time that the peer has held the heartbeat") {
  RoundTrip a;
  RoundTrip b;  // its clock is 5 s ahead
  CHECK(b.heard(a.echo(1'000'000), 6'040'000) == std::nullopt);
  CHECK(b.min_us() == std::nullopt);
  CHECK(a.heard(b.echo(6'070'000), 1'110'000) == 80'000);
  CHECK(b.heard(a.echo(1'200'000), 6'240'000) == 80'000);
}

TEST_CASE("a few late heartbeats do not lengthen the round trip, but a slower link does") {
  RoundTrip trip;
  const auto measure = [&](std::uint64_t us) { trip.heard({1, 1, 0}, 1 + us); };
  measure(300);
  for (int i = 0; i < 15; ++i) {
    measure(80'000);
  }
  CHECK(trip.min_us() == 300);
  measure(80'000);
  CHECK(trip.min_us() == 80'000);
}

TEST_CASE("an impossible echo gives no round trip that is longer than the time since") {
  RoundTrip trip;
  CHECK(trip.heard({1, UINT64_MAX, 0}, 1000) == std::nullopt);
  CHECK(trip.is_under_way(1));
  CHECK(trip.heard({1, 900, UINT64_MAX}, 1000) == 0);
}

TEST_CASE("a message is under way until a later heartbeat is echoed") {
  RoundTrip trip;
  CHECK(trip.is_under_way(500));
  trip.heard({7, 400, 9000}, 10'000);
  CHECK(trip.is_under_way(500));
  trip.heard({8, 500, 0}, 11'000);
  CHECK_FALSE(trip.is_under_way(500));
}

TEST_CASE("nobody waits for the echo of an older version") {
  RoundTrip trip;
  CHECK(trip.heard({}, 1000) == std::nullopt);
  CHECK_FALSE(trip.is_under_way(500));
}

}  // namespace
}  // namespace starling::replica
