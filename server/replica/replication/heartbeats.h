// Heartbeats and Acks: the state of this node for its peers, and theirs for this node (R6.1).
#pragma once

#include <cstdint>

#include "server/replica/base/config.h"
#include "server/replica/replication/catch_up.h"
#include "server/replica/replication/channels.h"
#include "server/replica/replication/clock_sync.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/join_state.h"
#include "server/replica/replication/members/member_features.h"
#include "server/replica/replication/members/member_progress.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/members/membership.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Sends periodic heartbeats and the Acks of pushes, and passes those of peers to the other parts.
// Invariant: the credit in an Ack never exceeds the room that this node has for the entries of that
// peer.
// Runs on: main thread.
class Heartbeats {
 public:
  Heartbeats(Group& group, const Config& config, const OwnStatus& own, LinkTable& links,
             PeerOutbox& outbox, const Members& members, const Membership& membership,
             CatchUp& catch_up, Channels& channels, ClockSync& clocks, MemberProgress& progress,
             MemberFeatures& features, JoinState& join);

  void on_heartbeat(Link& link, const wire::Heartbeat& message, Now now);
  void on_ack(Link& link, const wire::Ack& message);
  // Sends the Acks, member lists and heartbeats that are due.
  void send_due(Now now);
  // Call this before the peer gets data of other processes. It needs their clocks for the
  // deadlines.
  void send_new_clocks(ConnectionId to, Now now);
  void set_standing(const wire::Standing& standing) { standing_ = standing; }

 private:
  void send_heartbeat(Link& link, Now now);
  [[nodiscard]] std::uint64_t credit_for(const Link& link) const;

  Group& group_;
  const Config& config_;
  const OwnStatus& own_;
  LinkTable& links_;
  PeerOutbox& outbox_;
  const Members& members_;
  const Membership& membership_;
  CatchUp& catch_up_;
  Channels& channels_;
  ClockSync& clocks_;
  MemberProgress& progress_;
  MemberFeatures& features_;
  JoinState& join_;

  wire::Standing standing_;
};

}  // namespace starling::replica
