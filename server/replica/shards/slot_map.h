// The claims of all shards that this node has heard of, and their members (R11.3).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "wire/shard/routes.h"

namespace starling::replica {

// Claims never change, so two maps are joined by their union. A claim goes when its descendants
// have all of its slots.
// Runs on: main thread.
class SlotMap {
 public:
  struct Entry {
    shard::Route route;
    bool is_forgotten = false;  // by the operator; it owns nothing any more
    std::uint64_t learned = 0;  // the revision at which this node heard of it
  };

  // From the members of that shard. Replaces what was known of them.
  void update(shard::Route route);
  // From any other node.
  void learn(Entry entry);

  [[nodiscard]] const std::map<shard::ShardId, Entry>& entries() const { return entries_; }
  [[nodiscard]] const Entry* find(shard::ShardId id) const;
  [[nodiscard]] const shard::Claim* descendant_of(shard::ShardId id) const;
  // Why this claim cannot stand beside the others, for people; empty if it can.
  [[nodiscard]] std::string clash_of(const shard::Claim& claim) const;
  // In the order in which this node has heard of them.
  [[nodiscard]] std::vector<Entry> oldest_first() const;
  // Gives each slot that `own` leaves to the claim with the highest epoch, and of these to the one
  // that was known first. So a newcomer takes no clients from a running shard.
  // `planned` are the halves of splits, which the map does not have yet.
  [[nodiscard]] shard::Routes routes(shard::Routes own, shard::Routes planned = {}) const;

  // Equal for maps with the same claims.
  [[nodiscard]] std::uint64_t hash() const;
  // Grows with every change.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

 private:
  [[nodiscard]] bool is_superseded(const shard::Claim& claim) const;

  std::map<shard::ShardId, Entry> entries_;
  std::uint64_t revision_ = 0;
};

}  // namespace starling::replica
