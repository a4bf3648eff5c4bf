// Decides which nodes may replicate with this one (R6.2, R8.3, R8.4, R11.2).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/replica/base/config.h"
#include "server/replica/replication/connections.h"
#include "server/replica/replication/dialer.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/join_state.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/members/membership.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/replication/seals/sealer.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

[[nodiscard]] bool knows_strong_keys(const wire::Hello& hello);

// Checks the Hello of a peer: its protocol, cluster, shard, identity, version and history. Ends
// links that fail a check later, and keeps the recent refusals for health.
// Invariant: the data of two clusters merges only if an operator has asked for it, and never if one
// has voters or was restored from the other.
// Runs on: main thread.
class PeerAdmission {
 public:
  PeerAdmission(Group& group, const Config& config, const OwnStatus& own, LinkTable& links,
                PeerOutbox& outbox, const Members& members, Membership& membership, Dialer& dialer,
                Connections& connections, JoinState& join, Sealer& sealer);

  // False if the peer must not replicate with this node. The link may then be closed already.
  [[nodiscard]] bool acceptable(Link& link, const wire::Hello& hello, Now now);
  // True if the two nodes have no member in common.
  [[nodiscard]] bool is_stranger(const wire::Hello& hello) const;
  bool refuses_as_outdated(Link& link, const std::string& name, std::uint32_t level,
                           bool has_strong_keys, Now now);
  // A node with this name was accepted: its refusal as too old is no conflict any more.
  void forget_outdated(const std::string& name);
  // Ends the link if one of the two clusters was restored from a backup of the other.
  bool refuses_as_restored(Link& link, const std::string& name, const wire::MemberFacts& theirs,
                           Now now);
  void drop_predecessors(Now now);
  // Makes a connected node refuse itself, because it has data that no member may accept (R10.6).
  void expel(std::uint64_t node, const std::string& why, Now now);
  // Problems with the identity of nodes, as sentences for people: two live nodes share a name or a
  // node id, a refused node keeps connecting, or two nodes have different histories of one origin.
  [[nodiscard]] std::vector<std::string> conflicts(Now now) const;
  // A connected process that has the same node id and started later. Null if there is none.
  [[nodiscard]] const Link* later_process(const Link& link) const;
  [[nodiscard]] static std::string identity_conflict(const Link& one, const Link& other);
  [[nodiscard]] std::string name_conflict(std::uint64_t other) const;
  // After `part`, drops the links to the other half and its members. Call it before any send.
  void follow_shard(Now now) {
    if (shard_revision_ != group_.shard().revision()) {
      drop_other_shards(now);
    }
  }

 private:
  [[nodiscard]] bool survives_wipe(const Link& link, const wire::Hello& hello);
  [[nodiscard]] bool admits_stranger(Link& link, const wire::Hello& hello, Now now);
  [[nodiscard]] bool admits_shard(Link& link, const wire::Hello& hello, Now now);
  void drop_other_shards(Now now);
  void refuse_as_foreign(Link& link, const std::string& text, Now now);
  void end_as_restored(Link& link, const std::string& name, bool is_predecessor, Now now);
  void note_conflict(const std::string& text, Now now);

  Group& group_;
  const Config& config_;
  const OwnStatus& own_;
  LinkTable& links_;
  PeerOutbox& outbox_;
  const Members& members_;
  Membership& membership_;
  Dialer& dialer_;
  Connections& connections_;
  JoinState& join_;
  Sealer& sealer_;

  std::map<std::string, std::uint64_t> conflicts_;  // sentence -> when it was last true
  std::uint64_t shard_revision_ = 0;                // at the last `follow_shard`
};

}  // namespace starling::replica
