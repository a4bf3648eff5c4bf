// A Raft voter. Voters decide which batch of strong writes commits next (decision 0063).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "server/raft/raft_engine.h"

namespace starling::strong {

// Adds three rules to Raft:
// - A batch is appended only if its base is the last dot in the log. So the origin S never forks.
// - Raft gets an entry or a snapshot only when V covers what it depends on. So every majority has a
//   node that can apply a committed batch.
// - Messages and commits wait until the writes before them are synced. Only the entries of a leader
//   leave earlier, so that all voters sync at the same time (Ongaro 2014, section 10.2.1),
//   and its handover, so that a hung disk does not hold it back.
// In each tick the caller passes the inputs, calls `advance` and `end_tick`, and takes the outputs.
// `applied` is always V of this node. Runs on: main thread.
class Voter {
 public:
  Voter(RaftOptions options, RaftState stored, std::uint64_t now_ms)
      : engine_(std::move(options), std::move(stored), now_ms) {}

  // -- inputs --
  void receive(std::uint64_t from, RaftMessage message, const VersionVector& applied,
               std::uint64_t now_ms);
  void advance(const VersionVector& applied, std::uint64_t now_ms);
  // True if the batch is in this node's log. It may still lose to a batch of a later leader.
  [[nodiscard]] bool propose(Batch batch, std::uint64_t now_ms);
  bool hand_over(std::uint64_t now_ms, std::span<const std::uint64_t> preferred = {}) {
    return engine_.hand_over(now_ms, preferred);
  }
  void synced(std::uint64_t position);
  // Drops old entries that D covers, until the log has at most `kept_bytes`. V is not enough: a
  // power cut would lose the batch in both the state and this log.
  void trim(const VersionVector& durable, std::size_t kept_bytes);

  // -- outputs --
  // The caller puts the result into the log record at `position`, and syncs that record.
  [[nodiscard]] std::optional<RaftWrite> end_tick(std::uint64_t position);
  [[nodiscard]] std::vector<RaftSend> take_messages() { return std::exchange(released_, {}); }
  // The committed batches that V lacks, in order.
  [[nodiscard]] std::vector<std::shared_ptr<const Batch>> committed(
      const VersionVector& applied) const;

  // -- queries --
  [[nodiscard]] const RaftState& state() const { return engine_.state(); }
  [[nodiscard]] std::uint64_t leader() const { return engine_.leader(); }  // 0: unknown
  [[nodiscard]] bool is_handing_over() const { return engine_.is_handing_over(); }
  [[nodiscard]] std::uint64_t due_ms() const { return engine_.due_ms(); }  // for `advance`
  [[nodiscard]] std::uint64_t match_index(std::uint64_t voter) const {
    return engine_.match_index(voter);
  }
  // The position of the oldest record whose sync it waits for; 0: none.
  [[nodiscard]] std::uint64_t awaited_sync() const {
    return unsynced_.empty() ? 0 : unsynced_.front().position;
  }
  // Messages that no correct voter can have sent.
  [[nodiscard]] std::uint64_t invalid_messages() const { return invalid_messages_; }

 private:
  struct Received {
    std::uint64_t from = 0;
    RaftMessage message;
  };
  // The output that waits for the sync of one record.
  struct Unsynced {
    std::uint64_t position = 0;
    std::uint64_t term = 0;
    std::vector<RaftSend> messages = {};
    std::uint64_t commit_index = 0;
  };

  [[nodiscard]] bool is_covered(const RaftMessage& message, const VersionVector& applied) const;
  void pass_on(Received received, std::uint64_t now_ms);
  void release(Unsynced output);

  RaftEngine engine_;
  std::optional<Received> early_;  // the latest message that V does not cover
  std::deque<Unsynced> unsynced_;
  std::vector<RaftSend> released_;
  std::uint64_t commit_index_ = 0;  // released
  std::uint64_t synced_term_ = 0;
  std::uint64_t invalid_messages_ = 0;
};

}  // namespace starling::strong
