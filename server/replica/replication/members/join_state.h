// Decides when a new node has the data of its cluster, and may serve clients (R5.7).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/replica/base/config.h"
#include "server/replica/replication/dialer.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/members/membership.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// A new node catches up with its goal: the V of the first ready member that it meets.
// Invariant: a node joins only when its V covers the goal. The goal is empty only if no reachable
// node has data.
// Runs on: main thread.
class JoinState {
 public:
  // `fact`: the stored value of `fact_joined`, which is empty after `restart`.
  JoinState(const Group& group, const Config& config, const OwnStatus& own, const LinkTable& links,
            PeerOutbox& outbox, const Members& members, const Membership& membership,
            const Dialer& dialer, bool joined, const std::optional<std::string>& fact);

  void consider_goal(const Link& link);
  // Call it once in each tick. Returns the value of `fact_joined` if that has changed.
  [[nodiscard]] std::optional<std::string> update(Now now);
  [[nodiscard]] bool knows_no_data() const;
  // False until this node has everything that the first ready member had when they met.
  [[nodiscard]] bool has_joined() const { return joined_; }
  // True if this address of --join has led to a member, or was in the list with which this node
  // joined or began its cluster. It then asks for no merge.
  [[nodiscard]] bool is_used(const std::string& address) const;
  // V of the first ready member that this node has met.
  [[nodiscard]] const std::optional<VersionVector>& goal() const { return goal_; }

 private:
  [[nodiscard]] bool begins_cluster(Now now) const;
  void restart(const Link& link);
  void note_used_addresses();
  void save();

  const Group& group_;
  const Config& config_;
  const OwnStatus& own_;
  const LinkTable& links_;
  PeerOutbox& outbox_;
  const Members& members_;
  const Membership& membership_;
  const Dialer& dialer_;

  bool joined_;
  bool has_restarted_;  // so it knows that its cluster has data
  VersionVector reached_goal_;
  std::vector<std::uint64_t> used_;     // hashes of addresses of --join
  std::set<std::uint64_t> companions_;  // members at the start, and nodes that it has seen empty
  std::uint64_t next_check_us_ = 0;
  std::uint64_t checked_members_ = 0;  // Members::hash
  std::optional<VersionVector> goal_;
  std::optional<std::string> unsaved_fact_;
};

}  // namespace starling::replica
