// The claim of a shard and the state of its split, as its members replicate them (R11.1).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/hybrid_clock.h"
#include "crdt/version_vector.h"
#include "wire/shard/routes.h"

namespace starling::replica {

struct ShardHalf {
  shard::Claim claim;
  std::vector<std::uint64_t> members{};

  [[nodiscard]] bool has(std::uint64_t node) const { return std::ranges::count(members, node) > 0; }
};

struct SplitPlan {
  Hlc made = 0;
  ShardHalf stays;  // keeps the name and the voters
  ShardHalf moves;

  // Null for a member that has joined since, until the operator assigns it.
  [[nodiscard]] const ShardHalf* half_of(std::uint64_t node) const {
    return stays.has(node) ? &stays : moves.has(node) ? &moves : nullptr;
  }
  [[nodiscard]] const ShardHalf& other(const ShardHalf& half) const {
    return &half == &stays ? moves : stays;
  }
};

// The value of `shard_key`.
struct ShardSettings {
  shard::Claim claim;
  bool is_redis_cluster = true;  // false after `kvctl shard init`, which changes no reply
  std::optional<SplitPlan> plan{};
  std::optional<shard::Claim> sibling{};  // the other half of the latest split
  std::vector<std::uint64_t> departed{};  // the members of the other halves of all splits
  VersionVector swept{};                  // V at the start of the latest complete sweep

  // The settings of one half of `plan` after the entry `part`.
  [[nodiscard]] ShardSettings parted(const ShardHalf& half) const;
  // Joins a concurrent value. The later claim wins, and then the later plan.
  void join(ShardSettings other);

  // See "Shards" in docs/internals/storage-format.md.
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<ShardSettings> decode(std::string_view bytes);
};

}  // namespace starling::replica
