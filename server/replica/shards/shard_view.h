// The shard of this node, for health and status.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/problem.h"
#include "wire/shard/routes.h"

namespace starling::replica {

struct SplitProgress {
  std::string_view step;    // collect, spread, part, seal or sweep
  std::string other;        // the name of the other half
  std::string waits_for{};  // for people
  unsigned permille = 0;    // of the sweep, at the member that sweeps
};

struct ShardView {
  shard::Claim claim;  // with the name and the slots that this node serves
  std::optional<SplitProgress> split;
  std::vector<Problem> problems;  // the code `no_slots` means that the node is not ready
};

}  // namespace starling::replica
