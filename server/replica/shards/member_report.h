// The figures that a node tells the nodes of other shards, for their web pages.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace starling::replica {

// No decision depends on it.
struct MemberReport {
  std::vector<std::uint64_t> linked{};  // the members to which it is connected
  bool leads = false;                   // the strong keys of its shard
  std::optional<std::uint64_t> lag_ms{};
  std::optional<std::uint64_t> keys{};
};

}  // namespace starling::replica
