#include "crdt/hybrid_clock.h"

#include "crdt/mutants.h"

namespace starling {

void HybridClock::observe(Hlc seen, std::uint64_t unix_ms) {
  const Hlc limit = hlc_at(unix_ms + static_cast<std::uint64_t>(max_clock_adoption.count()));
  last_ = std::max(last_, mutant("clock_unclamped") ? seen : std::min(seen, limit));
}

void HybridClock::restore(Hlc high_water, std::uint64_t unix_ms) {
  constexpr std::uint64_t far_ms = 60'000;
  const bool was_ahead = hlc_unix_ms(high_water) > unix_ms + far_ms;
  if (!was_ahead || unix_ms < first_plausible_ms || mutant("clock_stays_ahead")) {
    last_ = std::max(last_, high_water);
  }
}

}  // namespace starling
