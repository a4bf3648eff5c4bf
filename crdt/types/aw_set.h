// An add-wins set with one cell per element. A remove takes back only the adds that it had seen
// (observed-remove, Shapiro et al. 2011; one dot per element, Bieniusa et al. 2012).
#pragma once

#include "crdt/dotted_cell.h"

namespace starling {

[[nodiscard]] inline bool set_contains(const DottedCell& element) { return !element.empty(); }

}  // namespace starling
