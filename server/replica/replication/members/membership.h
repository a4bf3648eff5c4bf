// The member list, and the nodes of the clusters whose backups were restored into this one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/error.h"
#include "server/replica/base/config.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// The nodes whose entries or seals `vector` covers, without salvaged origins and S.
[[nodiscard]] NodeIds writers_in(const VersionVector& vector);

// Merges the member lists of peers, and answers questions about the members and their links.
// Predecessors are the nodes of other clusters whose backups were restored into this one (R8.3).
// Invariant: the list has this node, with its current addresses.
// Runs on: main thread.
class Membership {
 public:
  Membership(Group& group, const Config& config, const OwnStatus& own, const LinkTable& links,
             PeerOutbox& outbox, Members members, NodeIds predecessors);

  // Merges the member list of a peer.
  void learn(const std::vector<wire::Member>& facts);
  // Marks a member as forgotten, and logs "member a is `why`". Its revision becomes the time.
  void mark_left(wire::Member member, const std::string& why, Now now);
  // Removes the members of the other half of a split.
  void drop_departed();
  [[nodiscard]] bool has_member_among(const NodeIds& nodes) const;
  [[nodiscard]] Expected<std::uint64_t> ready_member_named(const std::string& name) const;
  // True at exactly one of the connected members. That member does the work that is needed only
  // once.
  [[nodiscard]] bool is_first_ready_member() const;
  [[nodiscard]] bool all_members_are_linked() const;
  [[nodiscard]] bool all_members_have_parted() const;
  // True if the member list of the peer is one of this shard, and may be merged.
  [[nodiscard]] bool has_our_members(const Link& link) const;
  // True if a connected member has the plan to split the shard of this node.
  [[nodiscard]] bool knows_of_plan() const;
  // The predecessors that the restore of a backup brings; none if it is a backup of this cluster.
  // `inherited`: the predecessors of the backup's cluster.
  [[nodiscard]] NodeIds predecessors_of(const VersionVector& cut, const NodeIds& inherited) const;
  // False, without a change, if they would not fit into a Hello.
  bool add_predecessors(NodeIds nodes);
  // These two are true if the list has changed since the last call, and must be stored.
  [[nodiscard]] bool take_members_changed();
  [[nodiscard]] bool take_predecessors_changed();
  [[nodiscard]] const Members& members() const { return members_; }
  [[nodiscard]] const NodeIds& predecessors() const { return predecessors_; }

 private:
  [[nodiscard]] wire::Member self_facts() const;
  void report_removal(const wire::Member& member, const std::string& why);
  void report_if_full(const wire::Member& member);

  Group& group_;
  const Config& config_;
  const OwnStatus& own_;
  const LinkTable& links_;
  PeerOutbox& outbox_;

  Members members_;
  bool members_changed_ = true;
  bool has_reported_full_ = false;
  NodeIds predecessors_;  // sorted; none of them is in `members_`
  bool predecessors_changed_ = false;
};

}  // namespace starling::replica
