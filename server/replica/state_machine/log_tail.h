// The end of the log: the record of this tick, and the records that wait for a sync.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "crdt/version_vector.h"
#include "server/replica/state_machine/log_index.h"
#include "server/replica/state_machine/record.h"

namespace starling::replica {

// Invariant: D covers an op only if its record is synced, or if a checkpoint has it (R1.5).
// Runs on: main thread.
class LogTail {
 public:
  struct Written {
    std::uint64_t position = 0;
    std::string bytes;
    std::vector<Run> own;     // the runs of this origin
    std::vector<Run> strong;  // those of S
  };

  explicit LogTail(const Store& store) : index_(store) {}

  // -- recovery --
  // The state on disk has the ops of `applied`, and the records up to `position`.
  void begin_replay(std::uint64_t position, const VersionVector& applied);
  void replayed(std::uint64_t position, const Record& record);
  void end_replay(const VersionVector& applied);

  [[nodiscard]] Record& record() { return record_; }
  [[nodiscard]] const Record& record() const { return record_; }
  // Ends the record of this tick, which counts as written from now on. `applied`: V behind it.
  [[nodiscard]] Written take_record(const Origin& self, const VersionVector& applied);
  // The log is synced up to `position`. Advances D.
  void synced(std::uint64_t position);

  [[nodiscard]] std::uint64_t position() const { return position_; }  // of the last record
  [[nodiscard]] const VersionVector& durable() const { return durable_; }
  [[nodiscard]] LogIndex& index() { return index_; }
  [[nodiscard]] const LogIndex& index() const { return index_; }

 private:
  LogIndex index_;
  Record record_;
  std::uint64_t position_ = 0;
  std::deque<std::pair<std::uint64_t, VersionVector>> unsynced_;  // position -> V there
  VersionVector durable_;                                         // D
};

}  // namespace starling::replica
