// Keeps the copy of one prefix equal to its owner (decision 0070).
#pragma once

#include <optional>

#include "client/kvctl/base/output.h"
#include "client/kvctl/feed/mirror_plan.h"

namespace starling::cli {

// Returns only with `is_once`, or after a failure that no retry removes.
[[nodiscard]] std::optional<Failure> mirror_prefix(const Globals& globals, MirrorPlan plan);

}  // namespace starling::cli
