// Exchanges the bounds on the data, and the reports on used keys (R12.3).
#pragma once

#include <string>

#include "server/replica/replication/link.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Carries the reports of KeyUses, by which all members rank the keys for eviction.
// Invariant: a peer with a full window of unacknowledged reports gets no further report.
// Runs on: main thread.
class UsageExchange {
 public:
  UsageExchange(Group& group, LinkTable& links, PeerOutbox& outbox);

  // Sends the bound to the peers that lack it, and `uses`, the report of KeyUses, to those that
  // have a bound.
  void share(const wire::Usage::Bound& own, const std::string& uses);
  void on_usage(Link& link, const wire::Usage& message);
  [[nodiscard]] bool has_heard_bound() const { return has_heard_bound_; }  // since the start

 private:
  Group& group_;
  LinkTable& links_;
  PeerOutbox& outbox_;

  bool has_heard_bound_ = false;
};

}  // namespace starling::replica
