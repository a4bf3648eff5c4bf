// The shard of this node, and the slots that it serves (R11.1, R11.2).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "crdt/entry.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/objects/key_guard.h"
#include "server/replica/state_machine/shard_settings.h"
#include "wire/messages.h"

namespace starling::replica {

// A decoded copy of one cell of `internal_db`, and the id of the shard. The id may be ahead of the
// cell: a new member takes it from its first peer, and then passes through the earlier claims.
// Runs on: main thread.
class ShardState {
 public:
  // The value of `fact_shard` for a new directory that must not serve keys without a claim.
  [[nodiscard]] static std::string fact_without_claim();
  void recover(std::uint64_t node, std::string_view fact);
  // The value of `fact_shard`, if it has changed.
  [[nodiscard]] std::optional<std::string> take_fact();

  // Call it after each entry that may have changed the cell.
  void read(MemTable& memtable);
  // Takes the shard of a peer, which may still wait for its claim.
  void adopt(const wire::ShardTag& peer);
  // Grows with every change. 0: this node has nothing to do with shards.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

  [[nodiscard]] shard::ShardId id() const { return id_; }
  [[nodiscard]] bool awaits_claim() const { return id_ == 0 && epoch_ > 0; }
  [[nodiscard]] wire::ShardTag tag(const VersionVector& applied) const;
  // Null until this node has the claim of its shard.
  [[nodiscard]] const ShardSettings* settings() const {
    return stored_ && stored_->claim.id == id_ ? &*stored_ : nullptr;
  }
  // Covers the writes of the settings.
  [[nodiscard]] const VersionVector& dots() const { return dots_; }
  [[nodiscard]] const SplitPlan* plan() const {
    return settings() != nullptr && stored_->plan ? &*stored_->plan : nullptr;
  }
  [[nodiscard]] const ShardHalf* half() const {
    return plan() != nullptr ? plan()->half_of(node_) : nullptr;
  }
  [[nodiscard]] std::span<const std::uint64_t> departed() const {
    return stored_ ? stored_->departed : std::span<const std::uint64_t>();
  }
  [[nodiscard]] bool has_departed(std::uint64_t node) const {
    return std::ranges::count(departed(), node) > 0;
  }
  [[nodiscard]] bool is_redis_cluster() const {
    return is_limited_ || (stored_ && stored_->is_redis_cluster);
  }

  // Null if this node serves all slots. Otherwise the address is always the same.
  [[nodiscard]] const ServedSlots* served() const { return is_limited_ ? &served_ : nullptr; }
  [[nodiscard]] bool serves(const ObjectKey& key) const { return !is_limited_ || served_.has(key); }
  // True if the shard has given the key away, so that only the sweep may touch it.
  [[nodiscard]] bool has_given_away(const ObjectKey& key) const;
  // The error for ops that change users or functions while a plan is open (R11.5).
  [[nodiscard]] std::optional<wire::Error> refusal_of(std::span<const Op> ops) const;

 private:
  void update();

  std::uint64_t node_ = 0;
  shard::ShardId id_ = 0;
  std::uint32_t epoch_ = 0;
  bool has_new_fact_ = false;
  std::optional<ShardSettings> stored_;
  VersionVector dots_;
  ServedSlots served_;
  bool is_limited_ = false;
  std::uint64_t revision_ = 0;
};

[[nodiscard]] CellKey shard_cell();
// True for two members of one shard, also while only one of them has applied `part`.
[[nodiscard]] bool is_same_shard(const wire::ShardTag& one, const wire::ShardTag& other);

}  // namespace starling::replica
