// The relation between the epoch of an origin and the wall clock (R1.2).
#pragma once

#include <cstdint>

#include "crdt/hybrid_clock.h"

namespace starling::replica {

// Epochs grow with the seconds since this instant, so that a directory restored from an old backup
// does not fall back to an epoch that was already used.
inline constexpr std::uint64_t epoch_birth_ms = first_plausible_ms;

// When a process with this epoch started, its wall clock showed this second or an earlier one.
[[nodiscard]] constexpr std::uint64_t epoch_start_ms(std::uint32_t epoch) {
  return epoch_birth_ms + std::uint64_t{epoch} * 1000;
}

}  // namespace starling::replica
