// Outgoing entries: pushes own entries, and answers pulls from the log (R6.1).
#pragma once

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "server/replica/base/config.h"
#include "server/replica/replication/heartbeats.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// The log is the buffer: each peer has a cursor and no queue (I8).
// Invariant: the pushes of own entries stay within the credit of the peer. Only a run that is
// larger than the credit exceeds it, and is sent alone.
// Runs on: main thread.
class Pusher {
 public:
  Pusher(const Group& group, const Config& config, const OwnStatus& own, LinkTable& links,
         PeerOutbox& outbox, Heartbeats& heartbeats);

  // Takes the own entries of this tick, so that pushes need not read them from the log.
  void wrote(Run own);
  // `publishes`: published messages follow in this tick, and must not overtake gathered writes.
  void push_all(bool publishes, Now now);
  // Sends the own entries that have waited to share a message with later ones.
  void flush(Now now);
  // Sends entries of S to all members that have credit. The others pull them.
  void push_strong(const Run& run);
  void on_pull(Link& link, const wire::Pull& message, Now now);
  // A client waits until peers have its writes: the next tick sends all of them.
  void hurry() { must_flush_ = true; }
  // True if a push has stopped at the limit of a tick since the last call.
  [[nodiscard]] bool take_has_more() { return std::exchange(has_more_to_push_, false); }

 private:
  void drop_recent_own(std::uint64_t upto);
  // Sends own entries up to `end`, the last own op.
  void push(Link& link, std::uint64_t end, Now now);
  [[nodiscard]] bool has_room(Link& link, std::uint64_t bytes, Now now) const;
  static void note_blocked(Link& link, Now now);
  [[nodiscard]] std::vector<Run> runs_behind(const Link& link) const;
  [[nodiscard]] bool lacks_earlier_origin(const Link& link) const;

  const Group& group_;
  const Config& config_;
  const OwnStatus& own_;
  LinkTable& links_;
  PeerOutbox& outbox_;
  Heartbeats& heartbeats_;

  std::deque<Run> recent_own_;  // the latest own runs that a connected peer lacks, in order
  std::size_t recent_own_bytes_ = 0;
  bool must_flush_ = false;
  std::uint64_t prompt_acks_until_us_ = 0;  // a client has waited for peers, and may do so again
  bool has_more_to_push_ = false;
};

}  // namespace starling::replica
