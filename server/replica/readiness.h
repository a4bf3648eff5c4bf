// Decides whether this node serves clients.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/replica/base/clock.h"
#include "server/replica/pending_effects.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// A node serves clients from the time when it has joined until it stops, unless the other members
// refuse it. A new node has joined when it has everything that the first ready member had when they
// met (R5.7).
// Runs on: main thread.
class Readiness {
 public:
  Readiness(const Group& group, const Replicator& replicator, PendingEffects& pending)
      : group_(group), replicator_(replicator), pending_(pending) {}

  [[nodiscard]] bool joined() const { return replicator_.join().has_joined(); }
  [[nodiscard]] bool stopping() const { return stopping_; }
  void stop() { stopping_ = true; }
  // Call this in each tick.
  void update(Now now);

  // The reason why clients are refused now; nullopt if they are served.
  [[nodiscard]] std::optional<wire::Error> cannot_serve() const;
  // The reason why a write of this size is refused now; nullopt if the disk has room for it.
  // `frees`: the write adds hardly anything, such as DEL. It may use a part of the reserve, so that
  // people can make room.
  [[nodiscard]] std::optional<wire::Error> cannot_write(std::size_t bytes,
                                                        bool frees = false) const;

 private:
  const Group& group_;
  const Replicator& replicator_;
  PendingEffects& pending_;
  bool stopping_ = false;
  mutable bool has_refused_write_ = false;      // in this tick
  std::optional<std::uint64_t> full_until_us_;  // set while the log says that writes are refused
};

}  // namespace starling::replica
