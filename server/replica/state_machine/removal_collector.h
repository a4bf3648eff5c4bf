// Deletes the tombstones of remove-wins sets and disable-wins flags (R9.4).
#pragma once

#include <cstdint>
#include <vector>

#include "server/replica/checkpoint/jobs.h"
#include "server/replica/state_machine/expiry.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// A checkpoint lists the tombstones that are stable, and this class deletes them with ordinary
// entries. Any node may do so; the others then find nothing. A tombstone that it skips is in the
// list of a later checkpoint again. Runs on: main thread.
class RemovalCollector {
 public:
  // Replaces the earlier list.
  void begin(StableRemovals found);

  [[nodiscard]] bool has_work() const { return !found_.cells.empty(); }
  // Writes at most one entry.
  [[nodiscard]] std::expected<void, wire::Error> step(Group& group, const Expiry::Time& time);

  // Only the leader collects in strong keys, in a batch.
  [[nodiscard]] bool has_strong_work() const { return !strong_.empty(); }
  void collect_strong(Transaction& batch);  // one cell

 private:
  void collect(Transaction& transaction, const CellKey& tombstone) const;

  StableRemovals found_;
  std::vector<CellKey> strong_;
};

}  // namespace starling::replica
