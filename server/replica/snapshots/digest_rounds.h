// Computes the audit digest (R7.2) for clients and peers that compare the data of the members.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "crdt/digest.h"
#include "crdt/version_vector.h"
#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/effects.h"
#include "server/replica/pending_effects.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/snapshots/snapshot_queue.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// One `status` request of a client that compares the digests of all members.
struct DigestRound {
  RequestId client = 0;
  std::uint64_t client_request = 0;
  std::uint64_t until_us = 0;
  std::map<std::uint64_t, wire::DigestReply> answers;     // by node
  std::string failure;                                    // why this node has no digest
  std::map<std::uint64_t, std::set<ConnectionId>> asked;  // by peer

  [[nodiscard]] bool awaits(std::uint64_t peer) const {
    return asked.contains(peer) && !answers.contains(peer);
  }
};

// The state of a digest that is computed over one snapshot, slice by slice.
struct DigestWalk {
  bool has_job = false;                      // a slice is being read
  std::shared_ptr<const Snapshot> snapshot;  // since the first slice
  std::string cursor;
  VersionVector applied;
  Digest digest;
  std::uint64_t cells = 0;
  std::uint64_t tombstone_bytes = 0;
  KeyTally keys;
  std::uint64_t used_us = 0;
};

// One walk over a snapshot answers all peers and all rounds of this node that wait for a digest. If
// all of them give up, the walk pauses and is kept for 30 seconds. So a client that asks
// repeatedly, each time with a timeout shorter than a walk, gets its answer in the end.
// Runs on: main thread.
class DigestRounds {
 public:
  DigestRounds(std::uint64_t node, const Config& config, const Group& group, Replicator& replicator,
               SnapshotQueue& jobs, PendingEffects& pending)
      : node_(node),
        config_(config),
        group_(group),
        replicator_(replicator),
        jobs_(jobs),
        pending_(pending) {}

  // Begins a round for a client: requests digests of this node and of all connected members.
  void begin(const ClientRequest& request, Now now);
  void forget(const std::set<RequestId>& clients);
  // These two queue a message for the next `run`.
  void received(const Link& from, const wire::DigestRequest& request);
  void received(const Link& from, wire::DigestReply reply);
  // Handles the queued messages, and continues the walk.
  void run(Now now);
  // Frees the snapshot, unless a job reads it. The next `run` begins a new walk.
  void release_snapshot();
  // Removes and returns the rounds that are complete, have failed or have timed out.
  [[nodiscard]] std::vector<DigestRound> take_finished(Now now);

  // The bytes of counter tombstones on the disk, as the latest complete walk has found them.
  [[nodiscard]] std::uint64_t tombstone_bytes() const { return tombstone_bytes_; }

 private:
  struct Question {
    ConnectionId from = 0;
    std::uint64_t id = 0;
    std::uint64_t wait_ms = 0;  // how long the peer waits for the answer; 0: unknown
  };
  struct Answer {
    std::uint64_t node = 0;
    wire::DigestReply reply;
  };
  struct Waiter {  // a peer, or a round of this node by its number
    std::variant<Question, std::uint64_t> who;
    std::uint64_t until_us = 0;
    std::uint64_t walks = 0;  // number of walks that had begun before the request
    VersionVector seen;       // V at that time: the digest must cover it
  };

  void ask(const Link& link, std::uint64_t number, DigestRound& round, Now now);
  void ask_again(Now now);
  void take_messages(Now now);
  void wait(std::variant<Question, std::uint64_t> who, std::uint64_t until_us);
  void walk(Now now);
  void take_slice(SnapshotJobDone done, Now now);
  void fail(const std::string& why);
  [[nodiscard]] bool still_waits(const Waiter& waiter, Now now) const;
  // True if the digest of `walk` is new enough for `waiter`.
  [[nodiscard]] bool serves(const DigestWalk& walk, const Waiter& waiter) const {
    return waiter.walks < walks_ || waiter.seen.leq(walk.applied);
  }

  std::uint64_t node_;
  const Config& config_;
  const Group& group_;
  Replicator& replicator_;
  SnapshotQueue& jobs_;
  PendingEffects& pending_;

  std::vector<Question> questions_;
  std::vector<Answer> answers_;
  std::map<std::uint64_t, DigestRound> rounds_;
  std::uint64_t last_round_ = 0;
  std::vector<Waiter> waiters_;
  std::optional<DigestWalk> walk_;
  std::uint64_t walks_ = 0;  // number of walks that have begun
  std::uint64_t tombstone_bytes_ = 0;
};

}  // namespace starling::replica
