// The mutants (docs/internals/simulation.md), and how each must be found.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace starling::sim {

struct Mutant {
  std::string_view name;
  std::string_view mistake;   // the effect of the changed line
  std::string_view scenario;  // the scenario that must find it; empty: random seeds do …
  std::uint64_t seeds = 0;    // … within this number of seeds
  // If another rule is found broken first, the search goes on for this one. For a checker that no
  // other mutant tests; if a rule has several, the first words of the checker follow.
  std::string_view rule = {};
};

[[nodiscard]] std::span<const Mutant> mutants();
// Switches one mutant on, and all others off. An empty name switches all off. Only sim_mutants has
// mutants.
void switch_on(std::string_view name);
[[nodiscard]] bool is_on(std::string_view name);

// Runs all mutants, or one, each in its own process, and prints how each was found. The shipping
// code must also pass the same seeds and scenarios, and every checker must have found a mutant.
[[nodiscard]] bool hunt_mutants(std::string_view only, std::uint64_t jobs);

}  // namespace starling::sim
