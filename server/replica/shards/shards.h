// Connects the parts of a node with shards to its tick (R11).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/readiness.h"
#include "server/replica/shards/handover.h"
#include "server/replica/shards/shard_commands.h"
#include "server/replica/shards/split.h"

namespace starling::replica {

// A cluster without shards uses none of this.
// Runs on: main thread.
class Shards {
 public:
  Shards(const Store& store, const Config& config, Group& group, Replicator& replicator,
         const Readiness& readiness, const FitnessMonitor& fitness, Handover& handover,
         PendingEffects& pending);

  // -- clients --
  [[nodiscard]] const shard::Routes& routes();
  [[nodiscard]] bool has_forgotten_shard() const;
  // Removes from a session token what only the other half of a split has. The token of any other
  // shard is an error (R11.4).
  [[nodiscard]] std::optional<wire::Error> localize(VersionVector& token, shard::ShardId of) const;
  [[nodiscard]] wire::Result administer(const wire::Command& command, Now now);
  void set_access_digest(AccessDigest digest) { access_ = digest; }

  // -- the tick --
  [[nodiscard]] GuestLinks& guests() { return guests_; }
  // Call `run` before the record is taken, and `collect` after it.
  void run(Effects& effects, Now now);
  void collect(Effects& effects, Now now);

  [[nodiscard]] std::optional<ShardView> view() const;

 private:
  [[nodiscard]] bool is_due(Now now) const;
  void found_by_flags(Now now);
  void check_own_claim();
  void refresh();
  void update_map();
  [[nodiscard]] shard::Routes own_routes() const;
  [[nodiscard]] shard::Route own_route() const;
  [[nodiscard]] shard::Member own_member() const;
  [[nodiscard]] GuestHello own_hello() const;
  [[nodiscard]] shard::Routes planned_routes() const;
  [[nodiscard]] bool may_get_clients(const shard::Member& member, const shard::Claim& claim) const;
  [[nodiscard]] std::string why_no_slots() const;
  void note_problems_of_map();

  const Store& store_;
  const Config& config_;
  Group& group_;
  Replicator& replicator_;
  const Readiness& readiness_;
  const FitnessMonitor& fitness_;
  Handover& handover_;
  PendingEffects& pending_;
  SlotMap map_;
  GuestLinks guests_;
  ShardCommands commands_;
  Split split_;
  AccessDigest access_;
  Fitness own_fitness_ = Fitness::not_serving;  // in the latest tick
  std::string founding_problem_;
  std::uint64_t next_poll_us_ = 0;
  std::uint64_t synced_revision_ = 0;  // of ShardState
  std::uint64_t stored_revision_ = 0;  // of the map
  // Derived by `refresh`, whenever one of its sources has changed.
  std::array<std::uint64_t, 7> sources_{};
  shard::Routes routes_;
  std::vector<Problem> problems_;
};

}  // namespace starling::replica
