// Hello and Goodbye: the first and the last message of a link.
#pragma once

#include <optional>

#include "server/replica/base/config.h"
#include "server/replica/replication/catch_up.h"
#include "server/replica/replication/channels.h"
#include "server/replica/replication/clock_sync.h"
#include "server/replica/replication/connections.h"
#include "server/replica/replication/dialer.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/join_state.h"
#include "server/replica/replication/members/member_features.h"
#include "server/replica/replication/members/member_progress.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/members/membership.h"
#include "server/replica/replication/members/peer_admission.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Sends our Hello, and fills a link and the other parts from the Hello of the peer.
// Invariant: a link is greeted only after PeerAdmission has accepted its Hello. Of two greeted
// links to one process, both sides keep the same one.
// Runs on: main thread.
class Handshake {
 public:
  Handshake(Group& group, const Config& config, const OwnStatus& own, LinkTable& links,
            PeerOutbox& outbox, const Members& members, Membership& membership, CatchUp& catch_up,
            Channels& channels, Dialer& dialer, Connections& connections, ClockSync& clocks,
            MemberProgress& progress, MemberFeatures& features, JoinState& join,
            PeerAdmission& admission, std::optional<Origin> previous);

  void send_hello(Link& link, Now now);
  void on_hello(Link& link, const wire::Hello& message, Now now);
  void on_goodbye(Link& link, const wire::Goodbye& message, Now now);

 private:
  void note_zone(Link& link, const wire::Hello& message);
  // Closes duplicate connections to one process. Both sides keep the same one.
  void drop_duplicates(Link& link, Now now);

  Group& group_;
  const Config& config_;
  const OwnStatus& own_;
  LinkTable& links_;
  PeerOutbox& outbox_;
  const Members& members_;
  Membership& membership_;
  CatchUp& catch_up_;
  Channels& channels_;
  Dialer& dialer_;
  Connections& connections_;
  ClockSync& clocks_;
  MemberProgress& progress_;
  MemberFeatures& features_;
  JoinState& join_;
  PeerAdmission& admission_;

  std::optional<Origin> previous_;  // the origin of the previous process
};

}  // namespace starling::replica
