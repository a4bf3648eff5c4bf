#include "server/replica/replication/push_pace.h"

#include <utility>

#include <doctest/doctest.h>

namespace starling::replica {
namespace {

// Pushes `ops` ops each 800 µs, and returns the time of the last push.
std::uint64_t flow(PushPace& pace, std::uint64_t ops) {
  std::uint64_t now_us = 1'000'000;
  for (int i = 0; i < 20; ++i) {
    pace.pushed(ops, now_us += 800);
  }
  return now_us;
}

TEST_CASE("in a steady flow a later write sends the earlier ones, long before the timer") {
  PushPace pace;
  const std::uint64_t last_us = flow(pace, 8);
  CHECK(pace.gathers(7, last_us + 700));
  CHECK_FALSE(pace.gathers(8, last_us + 800));
  CHECK_FALSE(pace.gathers(64, last_us + 1));
  CHECK(pace.latest_push_us() == last_us + 2500);
  pace.pushed(8, pace.latest_push_us());
  CHECK_FALSE(pace.is_steady());
}

TEST_CASE("writes that come one by one wait for half a millisecond at most") {
  PushPace pace;
  const std::uint64_t last_us = flow(pace, 1);
  CHECK(pace.latest_push_us() == last_us + 500);
  CHECK_FALSE(pace.gathers(1, last_us + 500));
}

TEST_CASE("between zones writes wait for an eighth of the round trip, from 0.5 to 5 ms") {
  for (const auto& [round_trip_us, wait_us] :
       {std::pair{0U, 500U}, {1000U, 500U}, {16'000U, 2000U}, {200'000U, 5000U}}) {
    PushPace pace;
    pace.set_round_trip(round_trip_us);
    const std::uint64_t last_us = flow(pace, 1);
    CHECK(pace.latest_push_us() == last_us + wait_us);
    CHECK(pace.gathers(1, last_us + wait_us - 1));
    CHECK_FALSE(pace.gathers(1, last_us + wait_us));
    CHECK_FALSE(pace.gathers(1024, last_us + 1));
  }
}

}  // namespace
}  // namespace starling::replica
