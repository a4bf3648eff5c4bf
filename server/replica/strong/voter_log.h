// Keeps the RaftState of a voter in the node's log (R10.7).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/raft/raft_state.h"
#include "storage/store.h"

namespace starling::replica {

// A record has either the whole state or a change of it. The whole state is written again after
// each checkpoint, so that the log before it can go. The state database has nothing of Raft, so
// copies, backups and repairs of it neither spread nor lose a vote.
// Runs on: main thread.
class VoterLog {
 public:
  // The state of this instance; that of a new voter if the log has none.
  [[nodiscard]] StoreResult<strong::RaftState> recover(const Store& store, const Dot& instance);
  // The bytes for the record at `position`; empty if none are needed. `checkpoint` is the number
  // of the latest one.
  [[nodiscard]] std::string write(const strong::RaftState& state,
                                  std::optional<strong::RaftWrite> change, std::uint64_t position,
                                  std::uint64_t checkpoint);
  void synced(std::uint64_t position);
  // The log may be cut up to here.
  [[nodiscard]] std::uint64_t needed_position() const { return synced_whole_ - 1; }

 private:
  std::optional<std::uint64_t> checkpoint_;  // at the latest whole record
  std::uint64_t whole_ = UINT64_MAX;         // its position
  std::uint64_t synced_whole_ = UINT64_MAX;
};

}  // namespace starling::replica
