#include "server/replica/replication/peer_clock.h"

#include <doctest/doctest.h>

namespace starling::replica {
namespace {

TEST_CASE("the clock of a peer moves only as far as the delay of a message cannot explain") {
  PeerClock clock;
  clock.heard(3000, 0, 0);
  clock.heard(-11'000, 14'100'000, 20'000'000);
  CHECK(clock.ahead_ms() == 2980);  // the possible drift of 20 s
  clock.heard(3000, 1000, 20'100'000);
  CHECK(clock.ahead_ms() == 3000);
  clock.heard(-11'000, 1000, 20'200'000);
  CHECK(clock.ahead_ms() == -10'999);
}

}  // namespace
}  // namespace starling::replica
