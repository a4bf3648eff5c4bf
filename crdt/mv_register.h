// A multi-value register. A read shows all concurrent writes, until a write that had seen them
// replaces them.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "crdt/dotted_cell.h"

namespace starling {

// The distinct live values, sorted by bytes, so that every replica gives the same answer.
[[nodiscard]] inline std::vector<std::string> mv_values(const DottedCell& cell) {
  std::vector<std::string> values;
  for (const Sibling& sibling : cell.siblings()) {
    values.emplace_back(sibling.bytes);
  }
  std::ranges::sort(values);
  const auto repeated = std::ranges::unique(values);
  values.erase(repeated.begin(), repeated.end());
  return values;
}

}  // namespace starling
