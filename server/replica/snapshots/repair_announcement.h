// The entry that expires the cursors of the feed after a state was replaced (R13.2).
#pragma once

#include <optional>

#include "crdt/version_vector.h"
#include "server/replica/base/clock.h"
#include "server/replica/effects.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling::replica {

// A fact stores that the entry is due, from the begin of a replacement until the entry is synced.
// So the next process writes it if this one ends in between.
// Runs on: main thread.
class RepairAnnouncement {
 public:
  RepairAnnouncement(const Store& store, Group& group);

  // Call this when a replacement begins.
  void require(Effects& effects);
  // Call this while the state is not corrupt, before the record of the tick is taken.
  void write_if_due(Effects& effects, Now now);

 private:
  Group& group_;
  bool is_due_;
  std::optional<VersionVector> unsynced_;  // V with the entry
};

}  // namespace starling::replica
