// The operator's commands that found, split and forget shards (wire::CommandCode::shard).
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <string>

#include "common/error.h"
#include "server/replica/shards/guest_links.h"

namespace starling::replica {

// Each command may be repeated without harm.
// Runs on: main thread.
class ShardCommands {
 public:
  using Done = std::expected<void, wire::Error>;

  ShardCommands(Group& group, const Replicator& replicator, SlotMap& map, const GuestLinks& guests)
      : group_(group), replicator_(replicator), map_(map), guests_(guests) {}

  [[nodiscard]] Done run(const wire::Command& command, Now now);
  // Without `slots`, an existing cluster becomes a shard with all of them.
  [[nodiscard]] Done found(const std::string& name, const shard::Slots& slots, Now now);

 private:
  struct SplitRequest {
    const std::string& name;
    const std::string& new_name;
    const shard::Slots& slots;
    std::span<const std::string> members;
    bool is_confirmed;
  };
  [[nodiscard]] Done split(const SplitRequest& request, Now now);
  [[nodiscard]] Expected<void> check_split(const SplitRequest& request) const;
  [[nodiscard]] std::expected<SplitPlan, wire::Error> plan(const SplitRequest& request, Now now);
  [[nodiscard]] Done assign(const std::string& name, Now now);
  [[nodiscard]] Done forget(const std::string& name);
  // The first database of clients from this one on that has keys.
  [[nodiscard]] std::optional<unsigned> database_with_keys(unsigned first, unsigned end) const;

  Group& group_;
  const Replicator& replicator_;
  SlotMap& map_;
  const GuestLinks& guests_;
};

}  // namespace starling::replica
