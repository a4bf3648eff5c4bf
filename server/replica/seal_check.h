// Refuses this node if it has entries beyond a seal of the other members (R8.1).
#pragma once

#include <cstdint>
#include <optional>

#include "server/replica/base/clock.h"
#include "server/replica/pending_effects.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/replication/seals/sealed_origins.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// A seal contradicts this node if the node has entries of a sealed origin beyond the sealed end.
// The members accept such entries only by salvage (R8.2), so the node is refused for good.
// But a process on a copied directory can write a seal that no other member has agreed to, and may
// be the only peer for a moment. So all peers must have the seal for `redial_us`, and the node must
// meet the contradiction again after that.
// Runs on: main thread.
class SealCheck {
 public:
  SealCheck(Group& group, Replicator& replicator, PendingEffects& pending)
      : group_(group), replicator_(replicator), pending_(pending) {}

  // False if these ends of a peer's state contradict this node. A join would lose our entries:
  // the peer seems to have seen them and removed their data.
  [[nodiscard]] bool accepts(const SealedOrigins& ends);
  // Call this in each tick.
  void run(Now now);

 private:
  [[nodiscard]] bool all_peers_have(const VersionVector::Seal& seal) const;

  Group& group_;
  Replicator& replicator_;
  PendingEffects& pending_;

  std::optional<VersionVector::Seal> seal_;  // the latest one that has contradicted this node
  bool is_met_again_ = false;                // since the last `run`
  std::optional<std::uint64_t> all_have_since_us_;
};

}  // namespace starling::replica
