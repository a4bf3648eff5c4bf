// Forgets members that will not return: by `kvctl forget`, or after --away-limit (R8.2).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"
#include "server/replica/replication/connections.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/members/membership.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/replication/seals/sealer.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Checks that a member is really gone before Membership marks it as left.
// Invariant: a connected member and a voter of strong keys are never forgotten.
// Runs on: main thread.
class MemberRemoval {
 public:
  MemberRemoval(const Group& group, const OwnStatus& own, LinkTable& links, PeerOutbox& outbox,
                const Members& members, Membership& membership, const Connections& connections,
                Sealer& sealer);

  // Forgets the unreachable members with these names or node ids. No log is kept for them, and
  // health no longer reports them. A forgotten node that returns is refused.
  // A node that does not reach a majority of the members needs `force`. After an error, which is a
  // text for people, no member is forgotten.
  [[nodiscard]] Expected<void> forget(const std::vector<std::string>& names, bool force, Now now);
  void forget_long_away(Now now);
  // As in PeerView. Other members may have heard the node later, and then delay its removal.
  [[nodiscard]] std::optional<std::uint64_t> removal_in_ms(std::uint64_t node, Now now) const;
  // Fails if a half of a planned split has no members besides `away`.
  [[nodiscard]] Expected<void> check_split_halves(const std::vector<wire::Member>& away) const;
  // The reason to think that a member without a link to this node still runs; empty if there is
  // none.
  [[nodiscard]] std::string sign_of_life(std::uint64_t node) const;
  [[nodiscard]] bool is_voter(std::uint64_t node) const;

 private:
  // The unreachable members to which --away-limit applies.
  [[nodiscard]] std::vector<std::uint64_t> removable() const;
  [[nodiscard]] Expected<void> check_majority() const;
  // The unreachable members with this name or node id.
  [[nodiscard]] Expected<std::vector<wire::Member>> unreachable_named(std::string_view name) const;
  // The link of a peer that reports a connection to `node`; null if there is none.
  [[nodiscard]] const Link* link_connected_to(std::uint64_t node) const;
  [[nodiscard]] bool is_unreachable_for_all(std::uint64_t node, Now now);

  const Group& group_;
  const OwnStatus& own_;
  LinkTable& links_;
  PeerOutbox& outbox_;
  const Members& members_;
  Membership& membership_;
  const Connections& connections_;
  Sealer& sealer_;
};

}  // namespace starling::replica
