// Exchanges entries and the member list with peers (R6).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/replication/clock_sync.h"
#include "server/replica/replication/connections.h"
#include "server/replica/replication/dialer.h"
#include "server/replica/replication/handshake.h"
#include "server/replica/replication/heartbeats.h"
#include "server/replica/replication/members/join_state.h"
#include "server/replica/replication/members/member_features.h"
#include "server/replica/replication/members/member_progress.h"
#include "server/replica/replication/members/member_removal.h"
#include "server/replica/replication/members/membership.h"
#include "server/replica/replication/members/peer_admission.h"
#include "server/replica/replication/peer_view.h"
#include "server/replica/replication/puller.h"
#include "server/replica/replication/pusher.h"
#include "server/replica/replication/seals/sealer.h"
#include "server/replica/replication/usage_exchange.h"

namespace starling::replica {

// Owns the parts of replication, passes each message of a peer to its part, and runs the parts in
// each tick. A part uses only parts that are declared before it.
// A node pushes its own entries to every member, within the credit that the member grants. It pulls
// entries of other origins from any peer that has them (R6.1).
// Runs on: main thread.
class Replicator {
 public:
  // Stored facts from before this start.
  struct Known {
    std::optional<Origin> previous;  // the origin of the previous process
    Members members;
    FeatureLevels features;
    SealPromises promises;
    std::string fence;  // see Connections::refused_for_good
    NodeIds predecessors;
    bool joined = false;                     // see JoinState::has_joined
    std::optional<std::string> join_fact{};  // the value of `fact_joined`
  };
  Replicator(Group& group, const Config& config, std::uint64_t node, Known known);

  // -- inputs --
  void connected(const PeerConnected& input, Now now);
  // Handles a message of replication, and returns null. For a message of digests, state transfer or
  // strong keys, returns its link: the caller passes it on.
  [[nodiscard]] const Link* received(PeerReceived& input, Now now);
  void stop(Now now);
  void set_resources(const wire::Resources& resources) { own_.resources = resources; }
  [[nodiscard]] const std::optional<wire::Resources>& resources() const { return own_.resources; }
  [[nodiscard]] bool is_stopping() const { return own_.is_stopping; }
  // Does nothing if the connection has ended.
  void send(ConnectionId to, wire::PeerMessage message) {
    if (links_.contains(to)) {
      outbox_.send(to, std::move(message));
    }
  }

  // -- the tick --
  // Brings `catch_up` up to date. Call it once in each tick.
  void follow_members(bool copies_state, Now now);
  // Call `collect` after the record of the tick was taken.
  void collect(PeerEffects& effects, bool ready, Now now);
  // The time of the next tick that is needed even without input.
  [[nodiscard]] std::uint64_t next_due_us() const { return outbox_.wake_us(); }
  [[nodiscard]] bool wants_tick() const { return outbox_.wants_tick(); }

  // -- queries --
  [[nodiscard]] const Members& members() const { return membership_.members(); }
  [[nodiscard]] std::vector<const Link*> links() const { return links_.greeted(); }
  // Null if the node is not connected.
  [[nodiscard]] const Link* link_to(std::uint64_t node) const { return links_.to(node); }
  [[nodiscard]] bool is_open(ConnectionId connection) const { return links_.contains(connection); }
  [[nodiscard]] std::string name_of(ConnectionId connection) const {
    return links_.name_of(connection);
  }
  // The longest round trip to a connected member. 0 if none is known.
  [[nodiscard]] std::uint64_t round_trip_us() const;
  [[nodiscard]] std::vector<PeerView> views(Now now) const;

  // -- the parts --
  [[nodiscard]] const CatchUp& catch_up() const { return catch_up_; }
  [[nodiscard]] Channels& channels() { return channels_; }
  [[nodiscard]] const Channels& channels() const { return channels_; }
  [[nodiscard]] Membership& membership() { return membership_; }
  [[nodiscard]] const Membership& membership() const { return membership_; }
  [[nodiscard]] Dialer& dialer() { return dialer_; }
  [[nodiscard]] const Dialer& dialer() const { return dialer_; }
  [[nodiscard]] Connections& connections() { return connections_; }
  [[nodiscard]] const Connections& connections() const { return connections_; }
  [[nodiscard]] ClockSync& clocks() { return clocks_; }
  [[nodiscard]] const ClockSync& clocks() const { return clocks_; }
  [[nodiscard]] MemberProgress& progress() { return progress_; }
  [[nodiscard]] const MemberProgress& progress() const { return progress_; }
  [[nodiscard]] MemberFeatures& features() { return features_; }
  [[nodiscard]] const MemberFeatures& features() const { return features_; }
  [[nodiscard]] JoinState& join() { return join_; }
  [[nodiscard]] const JoinState& join() const { return join_; }
  [[nodiscard]] Sealer& sealer() { return sealer_; }
  [[nodiscard]] const Sealer& sealer() const { return sealer_; }
  [[nodiscard]] MemberRemoval& removal() { return removal_; }
  [[nodiscard]] const MemberRemoval& removal() const { return removal_; }
  [[nodiscard]] PeerAdmission& admission() { return admission_; }
  [[nodiscard]] const PeerAdmission& admission() const { return admission_; }
  [[nodiscard]] Heartbeats& heartbeats() { return heartbeats_; }
  [[nodiscard]] Pusher& pusher() { return pusher_; }
  [[nodiscard]] Puller& puller() { return puller_; }
  [[nodiscard]] const Puller& puller() const { return puller_; }
  [[nodiscard]] UsageExchange& usage() { return usage_; }
  [[nodiscard]] const UsageExchange& usage() const { return usage_; }

 private:
  void on_member_facts(Link& link, const wire::MemberFacts& message, Now now);
  void run_periodic_checks(Now now);

  Group& group_;
  const Config& config_;
  OwnStatus own_;
  PeerOutbox outbox_;
  LinkTable links_;
  CatchUp catch_up_;
  Channels channels_;
  Membership membership_;
  Dialer dialer_;
  Connections connections_;
  ClockSync clocks_;
  MemberProgress progress_;
  MemberFeatures features_;
  JoinState join_;
  Sealer sealer_;
  MemberRemoval removal_;
  PeerAdmission admission_;
  Handshake handshake_;
  Heartbeats heartbeats_;
  Pusher pusher_;
  Puller puller_;
  UsageExchange usage_;
};

}  // namespace starling::replica
