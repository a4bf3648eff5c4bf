// Detects a voter that was started on an old copy of its directory (R10.9).
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "server/replica/strong/links.h"

namespace starling::replica {

class Group;
class PendingEffects;

// Every member remembers how much each voter has had on its disk, and sends that to later processes
// of the voter. One that has started with less has lost votes or batches, and refuses itself.
// Runs on: main thread.
class RollbackCheck {
 public:
  RollbackCheck(const Group& group, Replicator& replicator, StrongLinks& links,
                PendingEffects& pending);

  // -- as a witness --
  // Call it in each tick, before any message of Raft is sent. Requires settings.
  void follow_voters();
  // The position is on the disk of this process.
  void note(const Origin& voter, const strong::VoterPosition& position);

  // -- as a voter --
  // `start`: the position with which this process has started; nullopt if it abstains anyway.
  void check(ConnectionId from, const strong::VoterHistory& history,
             const std::optional<strong::VoterPosition>& start);

 private:
  struct Witnessed {
    strong::VoterHistory latest;
    std::map<Origin, strong::VoterHistory> before;  // `latest` when each process was first seen
    ConnectionId told = 0;
  };
  Witnessed& witnessed(const Origin& voter);

  const Group& group_;
  Replicator& replicator_;
  StrongLinks& links_;
  PendingEffects& pending_;
  VersionVector applied_at_start_;
  std::map<std::uint64_t, Witnessed> voters_;
};

}  // namespace starling::replica
