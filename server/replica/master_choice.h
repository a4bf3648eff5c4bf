// Chooses the node that this one names to clients for Redis Sentinel (R14.2).
#pragma once

#include <cstdint>
#include <utility>

#include "server/replica/fitness_monitor.h"

namespace starling::replica {

// Each node chooses by itself, and tells its choice in heartbeats. Connected nodes come to name the
// same master, and keep it as long as it works: each change may hide the latest writes of clients.
// Runs on: main thread.
class MasterChoice {
 public:
  MasterChoice(const Config& config, const Group& group, const Replicator& replicator,
               const FitnessMonitor& fitness)
      : config_(config), group_(group), replicator_(replicator), fitness_(fitness) {}

  // Chooses again. `leader` is the node that leads the strong keys, or 0.
  wire::Standing update(std::uint64_t leader, Now now);

  // A client has asked this node as a Sentinel. All members learn it from heartbeats.
  // True if that is new.
  bool note_sentinel_client() { return !std::exchange(has_sentinel_clients_, true); }
  // True until the fit members have confirmed that.
  [[nodiscard]] bool awaits_confirmation(Now now) const;
  // True if a connected member names this node, which may itself name another one.
  [[nodiscard]] bool is_named_by_member() const;

 private:
  [[nodiscard]] Origin choose(std::uint64_t leader, Fitness own, Now now) const;

  const Config& config_;
  const Group& group_;
  const Replicator& replicator_;
  const FitnessMonitor& fitness_;
  Origin master_;  // a process, because a restarted node may have lost its latest writes
  bool has_sentinel_clients_ = false;
};

}  // namespace starling::replica
