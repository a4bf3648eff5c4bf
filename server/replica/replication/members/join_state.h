// Decides when a new node has the data of its cluster, and may serve clients (R5.7).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/replica/base/config.h"
#include "server/replica/replication/dialer.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/membership.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// A hash of the addresses of --join, in any order.
[[nodiscard]] std::uint64_t hash_of_join(const Config& config);

// A new node catches up with its goal: the V of the first ready member that it meets.
// Invariant: a node joins only when its V covers the goal. The goal is empty only if no reachable
// node has data.
// Runs on: main thread.
class JoinState {
 public:
  JoinState(const Group& group, const Config& config, const OwnStatus& own, const LinkTable& links,
            PeerOutbox& outbox, const Membership& membership, const Dialer& dialer, bool joined,
            bool join_is_used);

  void consider_goal(const Link& link);
  // The node has turned out to replace a member, and must wait for the data of its cluster.
  void restart();
  // Call it once in each tick. Returns the value of `fact_joined` if that has changed.
  [[nodiscard]] std::optional<std::string> update(Now now);
  [[nodiscard]] bool knows_no_data() const;
  // False until this node has everything that the first ready member had when they met.
  [[nodiscard]] bool has_joined() const { return joined_; }
  // True if the present --join has given this node its first data. It then asks for no merge.
  [[nodiscard]] bool is_join_used() const { return join_is_used_; }
  // V of the first ready member that this node has met.
  [[nodiscard]] const std::optional<VersionVector>& goal() const { return goal_; }

 private:
  [[nodiscard]] bool begins_cluster(Now now) const;

  const Group& group_;
  const Config& config_;
  const OwnStatus& own_;
  const LinkTable& links_;
  PeerOutbox& outbox_;
  const Membership& membership_;
  const Dialer& dialer_;

  bool joined_;
  bool join_is_used_;
  std::optional<VersionVector> goal_;
  std::optional<std::string> unsaved_fact_;
};

}  // namespace starling::replica
