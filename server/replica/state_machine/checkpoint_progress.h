// The work that the checkpoints so far have done, and have left to the next one.
#pragma once

#include <cstdint>
#include <string>

#include "crdt/version_vector.h"
#include "server/replica/checkpoint/jobs.h"
#include "storage/store.h"

namespace starling::replica {

// Invariant: the answers describe the state on disk, so a failed checkpoint changes only `number`.
// Runs on: main thread.
class CheckpointProgress {
 public:
  // Requires that the state on disk has a checkpoint.
  [[nodiscard]] StoreResult<void> restore(const Store& store);
  // Returns the number of the checkpoint that begins at this log position.
  [[nodiscard]] std::uint64_t begin(std::uint64_t position, const VersionVector& applied);
  void succeeded(const CheckpointDone& done);

  // These two describe the latest checkpoint that has begun.
  [[nodiscard]] std::uint64_t number() const { return number_; }
  [[nodiscard]] std::uint64_t frozen_position() const { return frozen_position_; }
  // True if the derived data on disk is missing or has another version. The next checkpoint derives
  // it again (R4.1). Until then the deadlines on disk are not found, and their keys do not expire.
  [[nodiscard]] bool lacks_derived_data() const { return lacks_derived_data_; }
  // True if the disk has counter tombstones.
  [[nodiscard]] bool has_tombstones() const { return has_tombstones_; }
  [[nodiscard]] bool can_delete_tombstones(const VersionVector& stable) const {
    return has_tombstones_ && tombstone_resets_.leq(stable);
  }
  // The row at which the next checkpoint continues to delete tombstones.
  [[nodiscard]] const std::string& gc_from() const { return gc_from_; }

 private:
  std::uint64_t number_ = 0;
  std::uint64_t frozen_position_ = 0;
  VersionVector frozen_applied_;
  bool lacks_derived_data_ = false;
  bool has_tombstones_ = false;
  VersionVector tombstone_resets_;  // covers the resets of these tombstones
  std::string gc_from_;
};

}  // namespace starling::replica
