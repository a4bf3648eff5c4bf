#include "server/replica/strong/strong_clock.h"

#include <algorithm>
#include <cstdlib>

#include "crdt/mutants.h"

namespace starling::replica {

void StrongClock::follow(const strong::Mark& mark, const Dot& mark_dot,
                         const std::optional<strong::Leadership>& own, DeadlineClocks& clocks,
                         Now now) {
  if (!anchor_ || (anchor_->mark != mark_dot && mark.leadership != exact_for_)) {
    anchor_ = {mark_dot, mark_dot.n == 0 ? clocks.now_ms(now) : mark.time_ms, now.monotonic_us};
    exact_for_.reset();
  }
  anchor_->mark = mark_dot;
  if (own && own == exact_for_) {
    return;
  }
  // Both clocks count whole milliseconds, and may be nearly one apart.
  const auto passed_ms = static_cast<std::int64_t>(now.monotonic_us - anchor_->monotonic_us) / 1000;
  const std::int64_t time_ms =
      std::max({anchor_->time_ms + passed_ms - 1, anchor_->time_ms, mark.time_ms});
  const std::int64_t ahead_ms = mutant("leader_uses_own_clock") ? 0 : time_ms - clocks.now_ms(now);
  // Elsewhere the clock only hides keys from SCAN and tells when to look at them.
  constexpr std::int64_t tolerance_ms = 50;
  const std::optional<std::int64_t> known_ms = clocks.strong_ahead_ms();
  if (own || !known_ms || std::abs(ahead_ms - *known_ms) > tolerance_ms) {
    clocks.set_strong_clock(ahead_ms);
  }
  exact_for_ = own ? own : exact_for_;
}

}  // namespace starling::replica
