#include "server/replica/replication/round_trip.h"

#include <doctest/doctest.h>

namespace starling::replica {
namespace {

TEST_CASE("a round trip ends with the Ack that covers the first of several pushes") {
  RoundTrip trip;
  trip.sent(100, 1000);
  trip.sent(200, 2000);
  trip.acknowledged(50, 3000);
  CHECK(trip.least_us() == std::nullopt);
  trip.acknowledged(100, 9000);
  trip.acknowledged(200, 9001);
  CHECK(trip.least_us() == 8000);
}

TEST_CASE("a few late Acks do not lengthen the round trip, but a slower link does") {
  RoundTrip trip;
  std::uint64_t bytes = 0;
  const auto measure = [&](std::uint64_t us) {
    trip.sent(++bytes, 0);
    trip.acknowledged(bytes, us);
  };
  measure(300);
  for (int i = 0; i < 15; ++i) {
    measure(80'000);
  }
  CHECK(trip.least_us() == 300);
  measure(80'000);
  CHECK(trip.least_us() == 80'000);
}

}  // namespace
}  // namespace starling::replica
