#include "server/telemetry/history.h"

#include <doctest/doctest.h>

namespace starling {
namespace {

TEST_CASE("the history has the last hour, and null for an unknown figure") {
  constexpr std::uint64_t step_us = History::step_seconds * std::uint64_t{1'000'000};
  History history;
  history.add({.monotonic_us = step_us, .keys = 7});
  const History copy = history;
  for (std::uint64_t step = 2; step <= 1000; ++step) {
    history.add({.monotonic_us = step * step_us});
  }
  CHECK(history.to_json(1000 * step_us).contains(R"("age_seconds":[3595,3590,)"));
  CHECK(copy.to_json(step_us).contains(R"("hit_rate":[null],"keys":[7],)"));
}

}  // namespace
}  // namespace starling
