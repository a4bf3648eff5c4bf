#include "server/telemetry/lag_meter.h"

#include <algorithm>

namespace starling {

void LagMeter::note(const VersionVector& known, std::uint64_t now_us) {
  if (!marks_.empty() && marks_.back().known == known) {
    return;
  }
  if (!marks_.empty() && !marks_.back().known.leq(known)) {
    // A member has left with writes that nobody else has. They may never come.
    for (Mark& mark : marks_) {
      mark.known.meet(known);
    }
  }
  marks_.push_back({known, now_us});
  thin_out(now_us);
}

// The distance between marks grows with their age, so a year takes a few hundred.
void LagMeter::thin_out(std::uint64_t now_us) {
  constexpr std::uint64_t precision = 16;
  for (std::size_t i = 1; i + 1 < marks_.size(); ++i) {
    const std::uint64_t next_us = marks_[i + 1].since_us;
    if ((next_us - marks_[i - 1].since_us) * precision < now_us - next_us) {
      marks_.erase(marks_.begin() + static_cast<std::ptrdiff_t>(i));
    }
  }
}

double LagMeter::lag_seconds(const VersionVector& applied, std::uint64_t now_us) const {
  const auto lacked = std::ranges::partition_point(
      marks_, [&](const Mark& mark) { return mark.known.leq(applied); });
  return lacked == marks_.end() ? 0 : static_cast<double>(now_us - lacked->since_us) / 1e6;
}

}  // namespace starling
