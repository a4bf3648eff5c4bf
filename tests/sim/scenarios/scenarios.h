// Scenarios: fixed schedules for cases that random seeds rarely reach, and for every bug that was
// found.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/checkers/judge.h"

namespace starling::sim {

class Stage;
struct SemanticsRow;

struct Scenario {
  std::string_view name;
  std::string_view sentence;  // the behaviour that it proves
  void (*play)(Stage& stage);
  const SemanticsRow* row = nullptr;  // is played instead if there is one
};

struct ScenarioResult {
  std::optional<Violation> violation;
  std::vector<std::string> trace;
};

[[nodiscard]] std::span<const Scenario> scenarios();  // all
// The rows of tests/semantics.txt. Rows of one rule have one name.
[[nodiscard]] std::vector<Scenario> scenarios_of_semantics();
void play_row(Stage& stage, const SemanticsRow& row);
[[nodiscard]] std::span<const Scenario> scenarios_of_keys();
[[nodiscard]] std::span<const Scenario> scenarios_of_conflicts();
[[nodiscard]] std::span<const Scenario> scenarios_of_documents();
[[nodiscard]] std::span<const Scenario> scenarios_of_expiry();
[[nodiscard]] std::span<const Scenario> scenarios_of_clocks();
[[nodiscard]] std::span<const Scenario> scenarios_of_busy_nodes();
[[nodiscard]] std::span<const Scenario> scenarios_of_origins();
[[nodiscard]] std::span<const Scenario> scenarios_of_operators();
[[nodiscard]] std::span<const Scenario> scenarios_of_admission();
[[nodiscard]] std::span<const Scenario> scenarios_of_repairs();
[[nodiscard]] std::span<const Scenario> scenarios_of_tombstones();
[[nodiscard]] std::span<const Scenario> scenarios_of_states();
[[nodiscard]] std::span<const Scenario> scenarios_of_copies();
[[nodiscard]] std::span<const Scenario> scenarios_of_formats();
[[nodiscard]] std::span<const Scenario> scenarios_of_slow_links();
[[nodiscard]] std::span<const Scenario> scenarios_of_catching_up();
[[nodiscard]] std::span<const Scenario> scenarios_of_fitness();
[[nodiscard]] std::span<const Scenario> scenarios_of_waiting();
[[nodiscard]] std::span<const Scenario> scenarios_of_preloads();
[[nodiscard]] std::span<const Scenario> scenarios_of_voters();
[[nodiscard]] std::span<const Scenario> scenarios_of_strong_requests();
[[nodiscard]] std::span<const Scenario> scenarios_of_strong_waits();
[[nodiscard]] std::span<const Scenario> scenarios_of_strong_members();
[[nodiscard]] std::span<const Scenario> scenarios_of_shards();
[[nodiscard]] std::span<const Scenario> scenarios_of_splits();
[[nodiscard]] std::span<const Scenario> scenarios_of_evictions();
[[nodiscard]] std::span<const Scenario> scenarios_of_feeds();
[[nodiscard]] std::span<const Scenario> scenarios_of_zones();
[[nodiscard]] std::span<const Scenario> scenarios_of_leaders();
[[nodiscard]] ScenarioResult run_scenario(const Scenario& scenario, bool keep_trace);

}  // namespace starling::sim
