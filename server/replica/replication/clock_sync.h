// The clocks of peers: the time of the cluster, and the oldest timestamp that may still arrive.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "server/replica/replication/link.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// The time in a Hello or Heartbeat on the sender's steady clock, which does not jump when its wall
// clock is set. Older versions send only their wall clock.
template <typename Message>
[[nodiscard]] std::uint64_t steady_clock_ms(const Message& message) {
  return message.deadline_clock_ms != 0 ? message.deadline_clock_ms : message.clock_ms;
}

// Takes the clocks from each Hello and Heartbeat, and passes their offsets to DeadlineClocks.
// Invariant: the horizon of a member advances only when this node has applied the entries that the
// member wrote before it.
// Runs on: main thread.
class ClockSync {
 public:
  // The times in a Hello or Heartbeat, which took at most `delay_us`.
  struct Clocks {
    std::uint64_t wall_ms;
    std::uint64_t deadline_ms;
    std::vector<wire::ProcessClock> others;
    std::uint64_t delay_us;
  };

  ClockSync(Group& group, const OwnStatus& own, const LinkTable& links, const Members& members);

  void note_clocks(Link& link, Clocks heard, Now now);
  void note_horizon(const Link& link, Hlc hlc, Now now);
  void update_cluster_time(Now now);
  // False for ten seconds after a start, unless every member was heard. A member may know the clock
  // offsets of earlier processes of this node. Until they are known, this node must not delete
  // expired keys (R4.4).
  [[nodiscard]] bool knows_clocks(Now now) const;
  // A timestamp below those of all later entries of this node.
  [[nodiscard]] Hlc promised_time(Now now);
  // The time of the oldest entry that may still come, from any member. 0: this node has not heard
  // every member since its start. Entries that `kvctl salvage` brings back may be older.
  [[nodiscard]] Hlc horizon(Now now);

 private:
  // Once this node has applied `needs`, all other entries of the member have a later time than
  // `next`.
  struct Horizon {
    Hlc reached = 0;
    Hlc next = 0;
    VersionVector needs;
  };

  [[nodiscard]] bool has_heard_a_member() const;
  [[nodiscard]] bool is_credible(std::int64_t ahead_ms, Now now) const;

  Group& group_;
  const OwnStatus& own_;
  const LinkTable& links_;
  const Members& members_;

  std::set<std::uint64_t> heard_clocks_;       // nodes that were heard since the start
  std::map<std::uint64_t, Horizon> horizons_;  // of members
};

}  // namespace starling::replica
