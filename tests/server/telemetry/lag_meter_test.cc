#include "server/telemetry/lag_meter.h"

#include <doctest/doctest.h>

namespace starling {
namespace {

constexpr std::uint64_t one_second_us = 1'000'000;

VersionVector writes_of(std::uint64_t a, std::uint64_t b = 0) {
  VersionVector v;
  for (const auto& [node, n] : {std::pair<std::uint64_t, std::uint64_t>{1, a}, {3, b}}) {
    if (n > 0) {
      v.advance({{.node = node, .epoch = 1, .nonce = 0}, n});
    }
  }
  return v;
}

TEST_CASE("the lag is the age of the oldest write that a replica lacks") {
  LagMeter meter;
  meter.note(writes_of(5), 10 * one_second_us);
  meter.note(writes_of(5), 11 * one_second_us);
  meter.note(writes_of(9), 12 * one_second_us);
  CHECK(meter.lag_seconds(writes_of(4), 20 * one_second_us) == 10);
  CHECK(meter.lag_seconds(writes_of(5), 20 * one_second_us) == 8);
  CHECK(meter.lag_seconds(writes_of(9), 20 * one_second_us) == 0);
}

TEST_CASE("writes that have left with their only owner are no lag of the others") {
  LagMeter meter;
  meter.note(writes_of(5, 7), 10 * one_second_us);
  CHECK(meter.lag_seconds(writes_of(5, 2), 11 * one_second_us) == 1);
  meter.note(writes_of(5, 2), 12 * one_second_us);
  CHECK(meter.lag_seconds(writes_of(5, 2), 13 * one_second_us) == 0);
  CHECK(meter.lag_seconds(writes_of(5, 1), 13 * one_second_us) == 3);
}

TEST_CASE("a day of writes takes few marks, and the lag is at most a sixteenth too low") {
  constexpr std::uint64_t day = 86'400;
  LagMeter meter;
  for (std::uint64_t second = 1; second <= day; ++second) {
    meter.note(writes_of(second), second * one_second_us);
  }
  CHECK(meter.marks() < 400);
  for (std::uint64_t lag = 1; lag < day; lag *= 3) {
    const double measured = meter.lag_seconds(writes_of(day - lag - 1), day * one_second_us);
    CHECK(measured <= static_cast<double>(lag));
    CHECK(measured >= static_cast<double>(lag) * 15 / 16);
  }
}

}  // namespace
}  // namespace starling
