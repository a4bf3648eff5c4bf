// Mutants: small deliberate bugs that the simulator must find (docs/internals/simulation.md). In a
// normal build `mutant` is a constant false, so neither the branch nor its name reaches the binary.
#pragma once

#include <string_view>

namespace starling {

#ifdef STARLING_MUTANTS
// True if this mutant is switched on. Defined by the simulator.
[[nodiscard]] bool mutant(std::string_view name);
#else
[[nodiscard]] constexpr bool mutant(std::string_view) { return false; }
#endif

}  // namespace starling
