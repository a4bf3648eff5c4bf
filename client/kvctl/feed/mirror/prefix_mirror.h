// Keeps the copy of one prefix equal to its owner (decision 0070).
#pragma once

#include <optional>
#include <stop_token>

#include "client/kvctl/base/output.h"
#include "client/kvctl/feed/mirror/mirror_plan.h"

namespace starling::cli {

// Returns after a failure that no retry removes. With `is_once`, or after a stop request, it also
// returns once both sides are equal.
[[nodiscard]] std::optional<Failure> mirror_prefix(const Globals& globals, MirrorPlan plan,
                                                   const std::stop_token& stop = {});

}  // namespace starling::cli
