// All checkers, grouped by the events that they watch. docs/internals/simulation.md has the table.
#pragma once

#include <memory>
#include <vector>

#include "tests/sim/checkers/checker.h"

namespace starling::sim {

using Checkers = std::vector<std::unique_ptr<Checker>>;

[[nodiscard]] Checkers checkers_of_entries();    // entries that nodes write and accept
[[nodiscard]] Checkers checkers_of_answers();    // answers to clients
[[nodiscard]] Checkers checkers_of_disks();      // data that must survive crashes
[[nodiscard]] Checkers checkers_of_conflicts();  // conflict journals
[[nodiscard]] Checkers checkers_of_documents();  // cells of JSON documents
[[nodiscard]] Checkers checkers_of_expiry();     // keys that nodes delete as expired
[[nodiscard]] Checkers checkers_of_peers();      // messages and memory for peers

}  // namespace starling::sim
