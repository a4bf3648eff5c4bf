// Recovers a node from its data directory (R5.4).
#pragma once

#include <cstdint>
#include <memory>

#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/replication/seals/sealed_origins.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling::replica {

struct RecoveredNode {
  std::uint64_t node = 0;
  std::unique_ptr<Group> group;  // already has its new origin
  Replicator::Known known;
  SealedOrigins ends;
  bool damaged = false;  // an earlier process has found damage in the state
};

// Reads the last checkpoint and replays the log behind it. Also stores a new origin for this start.
// An error means that the directory must not be served.
[[nodiscard]] StoreResult<RecoveredNode> recover_node(Store& store, const Config& config, Now now);

}  // namespace starling::replica
