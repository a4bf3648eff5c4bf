// The ops that each member has, and the ops that all members have.
#pragma once

#include <cstdint>
#include <map>

#include "server/replica/replication/link.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Log truncation, the deletion of tombstones and WAIT depend on these answers.
// Invariant: D of a member outlives its link. A member that was not heard since the start has
// nothing.
// Runs on: main thread.
class MemberProgress {
 public:
  MemberProgress(const Group& group, const OwnStatus& own, const LinkTable& links,
                 const Members& members);

  // Stores V and D as the peer has reported them.
  void note_vectors(Link& link, const VersionVector& applied, const VersionVector& durable);
  // The number of connected members that have applied all of `upto`.
  [[nodiscard]] std::size_t members_with(const VersionVector& upto) const;
  // The number of connected members that have all of `upto` on their disks.
  [[nodiscard]] std::size_t members_synced(const VersionVector& upto) const;
  [[nodiscard]] const VersionVector& durable_at(std::uint64_t node) const;
  // The ops that are on the disks of all members. Empty until every member was heard once after the
  // start.
  [[nodiscard]] VersionVector durable_everywhere() const;
  // The ops that are stable (R9.2): on the disks of all members, with no entry on its way that was
  // written without having seen them. Counter tombstones that only waited for this may be deleted.
  // Empty if a member is away, or if an ended origin is not sealed.
  [[nodiscard]] VersionVector stable() const;
  // Records that the log no longer has the entries which `floor` covers. New connections learn it
  // from the Hello and do not pull these entries. Peers that are already connected get a PullNack.
  void raise_floor(const VersionVector& floor) { floor_.join(floor); }
  [[nodiscard]] const VersionVector& floor() const { return floor_; }

 private:
  [[nodiscard]] bool is_in_our_half(const Link& link) const;

  const Group& group_;
  const OwnStatus& own_;
  const LinkTable& links_;
  const Members& members_;

  std::map<std::uint64_t, VersionVector> last_durable_;  // by member
  VersionVector floor_;
};

}  // namespace starling::replica
