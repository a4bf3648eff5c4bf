// Seals ended origins: all members promise to accept no more entries of them, then one node writes
// the seal (R8.1, decision 0026).
#pragma once

#include <cstdint>
#include <string>

#include "server/replica/replication/connections.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/members/membership.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/replication/seals/seal_promises.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// As the epoch of a promise or seal: all origins of the node.
inline constexpr std::uint32_t all_epochs = UINT32_MAX;

// Collects the reports and promises of the members, and answers their requests for those of this
// node. Invariants: a promise is never taken back. A seal is written only after every member has
// promised, and has the same entries on its disk.
// Runs on: main thread.
class Sealer {
 public:
  Sealer(Group& group, const OwnStatus& own, LinkTable& links, PeerOutbox& outbox,
         const Members& members, const Membership& membership, const Connections& connections,
         SealPromises promises);

  // Seals ended origins as soon as all members have promised (R8.1). Call it before the record is
  // taken.
  void seal_ended(Now now);
  void on_closed(Link& link, const wire::Closed& message, Now now);
  // The report of this node on the origins of `node` up to `epoch`. `asks`: it requests that of the
  // peer.
  [[nodiscard]] wire::Closed report_on(std::uint64_t node, std::uint32_t epoch, bool asks) const;
  void request_report(Link& link, const wire::Closed& question, Now now);
  void ask_for_more(Link& link, const Origin& origin, Now now);
  // True if the origin is sealed, or if this node has promised to accept no more entries of it.
  [[nodiscard]] bool has_ended(const Origin& origin) const;
  // A sentence if writes of an ended process or a former member may still arrive; otherwise empty.
  [[nodiscard]] std::string missing_seals() const;
  // True if the promises have changed since the last call. Store them before any send.
  [[nodiscard]] bool take_promises_changed();
  [[nodiscard]] const SealPromises& promises() const { return promises_; }
  // Another process has the id of this node, on a copy of the data directory. This node may not
  // know all entries of that process, so it seals none of its earlier origins until the next start.
  void note_twin() { has_met_twin_ = true; }

 private:
  [[nodiscard]] std::uint32_t ended_epoch() const;
  [[nodiscard]] NodeIds unsealed_former_members() const;
  void seal(std::uint64_t node, std::uint32_t epoch, Now now);
  // Promises to accept no more entries of these origins than this node has and `told` covers
  // (R8.1).
  void make_promise(std::uint64_t node, std::uint32_t epoch, const VersionVector& told);
  [[nodiscard]] bool may_be_alive(const Link& asker, const wire::Closed& question, Now now) const;

  Group& group_;
  const OwnStatus& own_;
  LinkTable& links_;
  PeerOutbox& outbox_;
  const Members& members_;
  const Membership& membership_;
  const Connections& connections_;

  SealPromises promises_;
  bool promises_changed_ = false;
  bool has_met_twin_ = false;
};

}  // namespace starling::replica
