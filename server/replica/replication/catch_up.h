// Tells whether this node has the recent writes of the other members (R4.4).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "crdt/version_vector.h"
#include "server/replica/base/config.h"
#include "server/replica/replication/members/members.h"

namespace starling::replica {

// Tells when the heartbeats of one connection were sent, on the monotonic clock of this node. They
// may have waited in the socket while this process stood still, so their arrival does not tell it.
class SendTimes {
 public:
  // `clock_ms` is the time in the message. The peer sends the first heartbeat after it has read our
  // Hello, so not before `opened_us`.
  [[nodiscard]] std::uint64_t of(std::uint64_t clock_ms, std::uint64_t opened_us,
                                 std::uint64_t now_us);
  [[nodiscard]] std::uint64_t latest_us() const { return sent_us_; }

 private:
  std::optional<std::uint64_t> clock_ms_;
  std::uint64_t sent_us_ = 0;
};

// Each heartbeat reports the V of its sender. This node has reached a report once its own V covers
// that one. It is behind a member if the latest report that it has reached is older than five
// heartbeats: the member is away, or its entries are still on their way.
// The missing entries may have moved deadlines. So expiry deletes only keys that had expired at the
// time of the reached reports. It stops waiting only for a member that is unreachable.
// Runs on: main thread.
class CatchUp {
 public:
  // `applied` is the V of this node. Both references must outlive the object.
  CatchUp(std::uint64_t node, const VersionVector& applied, const Config& config)
      : node_(node), applied_(applied), config_(config) {}

  // A Hello is no report, because nothing tells its age. A member counts as connected from its
  // first heartbeat; a link that carries only Hellos does not keep expiry waiting.
  void greeted(std::uint64_t node);
  struct ReportTime {
    std::uint64_t sent_us = 0;
    std::uint64_t open_write_us = 0;  // the report may lack writes that have begun so long before
  };
  void heard(std::uint64_t node, const VersionVector& applied, ReportTime time, bool takes_writes);
  void disconnected(std::uint64_t node);
  // The member has ended in order. Nothing is left to wait for if this node has all of `applied`.
  void stopped(std::uint64_t node, const VersionVector& applied);
  // Call this in each tick, before `delays_expiry`. `copies_state`: a state transfer is under way,
  // and its time does not count as waiting. Returns the members for which the wait has just become
  // long.
  std::vector<std::uint64_t> update(const Members& members, bool copies_state,
                                    std::uint64_t now_us);

  // True if this node has reached no report since the member's Hello, or only one that was sent
  // more than two seconds before the latest (R14.1).
  [[nodiscard]] bool lags(std::uint64_t node) const;

  // True if the op is in a reached report of every connected member that takes writes. This node
  // then has all that these members wrote before they applied the op.
  [[nodiscard]] bool members_have(const Dot& dot) const;
  // True if another member lacks the op, and has been away or without writes for less than
  // --expiry-wait. That includes a member that has stopped gracefully.
  [[nodiscard]] bool absent_member_lacks(const Dot& dot) const;

  // True while this node waits for a member that is unreachable, or of which it has reached no
  // report.
  [[nodiscard]] bool delays_expiry() const { return delays_expiry_; }
  [[nodiscard]] bool awaits_connected_member() const { return awaits_connected_member_; }
  // Expiry may delete only keys whose deadline is so long ago. A write that a member has made just
  // before the deadline would otherwise survive the delete, and lose the deadline. 0 if this node
  // waits for no member.
  [[nodiscard]] std::int64_t expiry_lag_ms() const { return expiry_lag_ms_; }

 private:
  struct Progress {
    VersionVector goal;                       // the oldest report that is not reached yet
    std::optional<std::uint64_t> goal_us;     // its time; empty: there is none
    std::optional<std::uint64_t> reached_us;  // the same for the latest one that is reached
    VersionVector reached;
    std::uint64_t goal_sent_us = 0;  // `goal_us` without the age of an open write
    std::optional<std::uint64_t> reached_sent_us;
    std::uint64_t latest_sent_us = 0;
    std::uint64_t waited_us = 0;  // behind the member, since its last heartbeat
    std::uint64_t absent_us = 0;  // not connected, or not taking writes
    bool is_connected = false;
    bool takes_writes = false;
    bool has_stopped = false;
  };

  void reach(Progress& member) const;
  [[nodiscard]] bool is_behind(const Progress& member, std::uint64_t now_us) const;

  std::uint64_t node_;
  const VersionVector& applied_;
  const Config& config_;
  std::map<std::uint64_t, Progress> members_;
  std::vector<const Progress*> absent_;  // for less than --expiry-wait
  std::optional<std::uint64_t> updated_us_;
  bool delays_expiry_ = true;
  bool awaits_connected_member_ = true;
  std::int64_t expiry_lag_ms_ = 0;
};

}  // namespace starling::replica
