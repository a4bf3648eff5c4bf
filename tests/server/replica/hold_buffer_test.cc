// Entries that came too early wait in a bounded buffer (R2.1, I8).
#include "server/replica/state_machine/hold_buffer.h"

#include <doctest/doctest.h>

namespace starling::test {
namespace {

using replica::HoldBuffer;

constexpr Origin one{1, 1, 1};
constexpr Origin two{2, 1, 1};

Run run(const Origin& origin, std::uint64_t first, std::uint64_t last, std::size_t bytes = 100) {
  Run run;
  run.origin = origin;
  run.first = first;
  run.last = last;
  run.entries.assign(bytes, 'x');
  return run;
}

TEST_CASE("the run that is next comes out first, and only when it is next") {
  HoldBuffer held(10'000);
  CHECK(held.hold(run(one, 9, 12)));
  CHECK(held.hold(run(one, 5, 8)));
  CHECK_FALSE(held.take(one, 4));
  CHECK_FALSE(held.holds(one, 4));
  CHECK(held.holds(one, 5));
  CHECK(held.take(one, 5)->last == 8);
  CHECK(held.take(one, 11)->first == 9);  // the run may begin earlier
  CHECK_FALSE(held.take(one, 100));
}

TEST_CASE("origins wait for themselves") {
  HoldBuffer held(10'000);
  CHECK(held.hold(run(one, 5, 8)));
  CHECK_FALSE(held.take(two, 100));
  CHECK(held.take(one, 5));
}

TEST_CASE("of two runs that begin alike the longer one is kept") {
  HoldBuffer held(10'000);
  CHECK(held.hold(run(one, 5, 8)));
  CHECK(held.hold(run(one, 5, 6)));
  CHECK(held.hold(run(one, 5, 12)));
  CHECK(held.take(one, 5)->last == 12);
  CHECK(held.bytes() == 0);
}

TEST_CASE("a full buffer drops the latest run of the origin with the most bytes") {
  HoldBuffer held(3000);  // for three of these runs
  for (const std::uint64_t dot : {4u, 2u, 3u}) {
    CHECK(held.hold(run(one, dot, dot, 700)));
  }
  CHECK_FALSE(held.hold(run(one, 5, 5, 700)));
  CHECK(held.hold(run(two, 2, 2, 700)));
  CHECK(held.bytes() <= 3000);
  CHECK(held.runs_dropped() == 2);
  CHECK(held.has_dropped(one, 5));
  CHECK_FALSE(held.has_dropped(one, 6));
  CHECK_FALSE(held.has_dropped(two, 1));
  CHECK(held.take(one, 100)->first == 2);
  CHECK(held.take(one, 100)->first == 3);
  CHECK(held.origins() == std::vector{two});
  CHECK(held.take(two, 2));
  CHECK(held.bytes() == 0);
  CHECK(held.hold(run(one, 4, 5, 2700)));  // runs that have left make room
}

TEST_CASE("a run that is larger than the buffer pushes no later run out") {
  HoldBuffer held(1000);
  CHECK(held.hold(run(one, 9, 9)));
  CHECK_FALSE(held.hold(run(one, 2, 3, 1000)));
  CHECK(held.holds(one, 9));
}

TEST_CASE("a run that is larger than the buffer does not replace a shorter one") {
  HoldBuffer held(1000);
  CHECK(held.hold(run(one, 2, 2)));
  CHECK_FALSE(held.hold(run(one, 2, 3, 1000)));
  CHECK(held.holds(one, 2));
}

TEST_CASE("origins that wait share the room, and have none behind a dropped run") {
  HoldBuffer held(10'000);
  CHECK(held.room_for(one, 1) == std::nullopt);
  CHECK(held.hold(run(one, 2, 2, 744)));  // counts as 1,000
  CHECK(held.room_for(one, 1) == 8000);
  CHECK(held.hold(run(two, 2, 2, 2744)));
  CHECK(held.room_for(one, 1) == 2500);
  CHECK(held.room_for(two, 1) == 1500);
  CHECK_FALSE(held.hold(run(one, 3, 4, 10'000)));
  CHECK(held.room_for(one, 4) == 0);
  held.drop(one.node, one.epoch);
  CHECK(held.room_for(one, 1) == std::nullopt);
  CHECK(held.bytes() == 3000);
}

}  // namespace
}  // namespace starling::test
