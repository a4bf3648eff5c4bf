#include "server/replica/state_machine/truncation_points.h"

#include <doctest/doctest.h>

namespace starling::replica {
namespace {

constexpr Origin sole_writer{1, 1, 1};

VersionVector up_to(std::uint64_t n) {
  VersionVector v;
  v.advance({sole_writer, n});
  return v;
}

TEST_CASE("the log is cut at the last mark of which everybody has everything (R5.7)") {
  TruncationPoints marks;
  for (std::uint64_t i = 1; i <= 5; ++i) {
    marks.add(i * 10, up_to(i));
  }
  marks.add(50, up_to(9));  // no records were written since
  CHECK(marks.covered(100, VersionVector()) == nullptr);
  CHECK(marks.covered(100, up_to(3))->position == 30);
  CHECK(marks.covered(29, up_to(3))->position == 20);  // W is lower
  CHECK(marks.covered(100, up_to(7))->position == 50);
  marks.forget_below(30);
  CHECK(marks.covered(100, up_to(2)) == nullptr);
  CHECK(marks.covered(100, up_to(3))->position == 30);
}

TEST_CASE("beyond the budget it is cut where the rest fits, as far as the state goes (R7.4)") {
  TruncationPoints marks;
  for (std::uint64_t i = 1; i <= 5; ++i) {
    marks.add(i * 10, up_to(i));
  }
  const auto behind = [](std::uint64_t position) { return 1000 - position; };
  CHECK(marks.within(100, 975, behind)->position == 30);
  CHECK(marks.within(100, 0, behind)->position == 50);
  CHECK(marks.within(25, 0, behind)->position == 20);
  CHECK(marks.within(5, 0, behind) == nullptr);
}

TEST_CASE("marks are bounded, and the first one stays") {
  TruncationPoints marks;
  for (std::uint64_t i = 1; i <= 1000; ++i) {
    marks.add(i, up_to(i));
  }
  CHECK(marks.covered(2000, up_to(1))->position == 1);
  CHECK(marks.covered(2000, up_to(500))->position == 1);
  CHECK(marks.covered(2000, up_to(900))->position == 900);
}

TEST_CASE("a retention that spans more checkpoints than there are marks still ends (R13.5)") {
  TruncationPoints marks;
  for (std::uint64_t minute = 1; minute <= 3000; ++minute) {
    marks.add(minute, up_to(minute), minute);
    marks.forget_below(marks.older_than(1440, minute));
  }
  CHECK(marks.older_than(1440, 3000) <= 1560);
  CHECK(marks.older_than(1440, 3000) > 1540);
}

}  // namespace
}  // namespace starling::replica
