// Sends the state of this node to peers that no log reaches (R7.1).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "crdt/version_vector.h"
#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/base/lazy_free.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/pending_effects.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/replication/seals/sealed_origins.h"
#include "server/replica/snapshots/snapshot_queue.h"
#include "storage/store.h"

namespace starling::replica {

// Each peer reads one snapshot, slice by slice: its rows, or its files. A corrupt state is never
// sent. docs/internals/peer-protocol.md has the order of messages.
// Runs on: main thread.
class SnapshotSender {
 public:
  SnapshotSender(const Group& group, const Store& store, const Config& config,
                 const SealedOrigins& ends, Replicator& replicator, SnapshotQueue& jobs,
                 PendingEffects& pending);

  // Queues a request for the next `run`. It replaces an earlier one of the same connection.
  void received(const Link& from, wire::StatePull pull);
  // Answers the requests of peers, and releases snapshots that no peer reads any more.
  void run(LazyFree& garbage, Now now);
  void end_all();
  // A peer that has copied a snapshot then needs the log behind it. Returns the position of the
  // oldest snapshot, or the largest number if there is none. Ignores snapshots whose entries the
  // peer has on its disk, and those with more than `max_log_bytes` of log behind them.
  [[nodiscard]] std::uint64_t needed_position(std::uint64_t max_log_bytes);

  [[nodiscard]] std::uint64_t bytes_sent() const { return bytes_sent_; }

 private:
  struct Question {
    ConnectionId from = 0;
    std::uint64_t node = 0;
    wire::StatePull pull;
  };
  struct LentSnapshot {
    // The peer reads one of these two. Files are released early, and then both are null.
    std::shared_ptr<const Snapshot> snapshot;
    std::shared_ptr<const StateFiles> files;
    std::uint64_t position = 0;  // in the log; the files may be of a later checkpoint
    VersionVector applied;       // V at that position
    std::uint64_t id = 0;
    std::uint64_t used_us = 0;
    std::shared_ptr<const RowNumbers> only;  // the rows that the peer has requested
    bool has_sent_all = false;
    bool outlived_log = false;  // too much was written since: no log is kept for this peer
  };

  [[nodiscard]] bool has_entries_of(std::uint64_t node, const LentSnapshot& lent) const;
  void release_idle(Now now);
  void release_files(LentSnapshot& lent);
  void answer(Question question, Now now);
  void send_rows(ConnectionId to, wire::StateRows rows);
  void refuse(const Question& question);
  void send(std::uint64_t node, std::shared_ptr<const RowNumbers> only, SnapshotJobDone done,
            Now now);

  const Group& group_;
  const Store& store_;
  const Config& config_;
  const SealedOrigins& ends_;
  Replicator& replicator_;
  SnapshotQueue& jobs_;
  PendingEffects& pending_;

  std::map<std::uint64_t, LentSnapshot> lent_;                // by the node that reads it
  std::vector<std::shared_ptr<const StateFiles>> old_files_;  // for another thread to delete
  std::vector<Question> questions_;
  std::uint64_t last_id_;  // of a snapshot; counts up from Origin::start of this process
  std::map<std::uint64_t, Question> in_jobs_;  // by the node for which a job reads rows
  std::uint64_t bytes_sent_ = 0;
};

}  // namespace starling::replica
