// Runs this node's Voter, if the settings name it, and applies the batches that it commits (R10.7).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/raft/voter.h"
#include "server/replica/base/clock.h"
#include "server/replica/strong/links.h"
#include "server/replica/strong/succession.h"
#include "server/replica/strong/voter_log.h"

namespace starling::replica {

class Group;
class PendingEffects;

// The functions of the tick require that the group has settings.
// Runs on: main thread.
class Consensus {
 public:
  Consensus(const Store& store, Group& group, const Replicator& replicator, StrongLinks& links,
            PendingEffects& pending, std::uint64_t seed);

  // -- in each tick, in this order --
  // Begins a new instance when the settings name one.
  void follow_settings(Now now);
  // Returns a position that the message proves to be on the disk of its sender.
  [[nodiscard]] strong::VoterPosition receive(std::uint64_t from, strong::RaftMessage message,
                                              Now now);
  void advance(Now now);
  // True if the batch is in this node's log. It may still lose to a batch of a later leader.
  [[nodiscard]] bool propose(strong::Batch batch, Now now);
  // Hands over if this node leads and is ineligible. `is_stalled`: it could not run a batch now.
  void check_progress(bool is_stalled, Now now);
  // Adds Raft's writes to the record of the tick. True if the log must be synced soon.
  [[nodiscard]] bool end_tick(Now now);

  void synced(std::uint64_t position);
  void hand_over(Now now);
  // Makes this voter the leader, once no batch is under way. Gives up after a few attempts.
  void plan_handover(std::uint64_t successor, Now now);
  // Call it in each tick in which no batch is open or proposed.
  void hand_over_as_planned(Now now);
  [[nodiscard]] Succession& succession() { return succession_; }

  // Set while this node leads.
  [[nodiscard]] std::optional<strong::Leadership> leadership() const;
  // True if it leads, and V has every batch of its log.
  [[nodiscard]] bool may_propose() const;
  // The position that this process has read from its disk; nullopt if that was unreadable.
  [[nodiscard]] const std::optional<strong::VoterPosition>& start() const { return start_; }
  // Why this voter takes no part in its instance; empty if it does.
  [[nodiscard]] const std::string& abstention() const { return abstention_; }
  // The log may be cut up to here.
  [[nodiscard]] std::uint64_t needed_position() const;

 private:
  struct LargeAppend {
    ConnectionId connection = 0;
    std::uint64_t index = 0;
    std::uint64_t sent_us = 0;
  };

  void begin(strong::RaftState state, Now now);
  void apply_committed(Now now);
  void send(strong::RaftSend send, Now now);

  const Store& store_;
  Group& group_;
  const Replicator& replicator_;
  StrongLinks& links_;
  PendingEffects& pending_;
  std::uint64_t seed_;

  bool may_have_voted_;  // an earlier process may have been a voter of the next instance
  Dot instance_;
  std::optional<strong::Voter> voter_;
  VoterLog log_;
  Succession succession_;
  std::uint64_t successor_ = 0;
  std::uint64_t successor_until_us_ = 0;
  std::optional<strong::VoterPosition> start_ = strong::VoterPosition{};
  std::string abstention_;
  std::uint64_t noticed_commit_ = 0;                    // a dot of S
  std::map<std::uint64_t, LargeAppend> large_appends_;  // the latest one, by voter
};

}  // namespace starling::replica
