// A buffer for entries that arrived before their dependencies (R2.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "crdt/run.h"

namespace starling::replica {

// Nodes that write at the same time depend on each other in turn, so a node that catches up needs
// the next runs of all of them here. A full buffer therefore drops the latest runs of the origin
// that has the most bytes. They are pulled again, so nothing is lost.
// Runs on: main thread.
class HoldBuffer {
 public:
  explicit HoldBuffer(std::size_t capacity) : capacity_(capacity) {}

  // False if this run was dropped.
  bool hold(Run run);
  // The same for a run that waits only for a lock. One such run of each origin is kept whatever its
  // size, because a busy node has another lock by the time it comes again.
  bool hold_ready(Run run, std::uint64_t next);
  // Removes and returns the first run of this origin, if it begins at or before `next`.
  [[nodiscard]] std::optional<Run> take(const Origin& origin, std::uint64_t next);
  // True if the buffer has a run of this origin that begins at or before `next`.
  [[nodiscard]] bool holds(const Origin& origin, std::uint64_t next) const;
  // True if the buffer has dropped a run of this origin that ends at or behind `next`.
  [[nodiscard]] bool has_dropped(const Origin& origin, std::uint64_t next) const;
  // The bytes that the writer of this origin may push without a drop, if all writers that have
  // runs here use theirs. Returns nothing if the origin does not wait.
  [[nodiscard]] std::optional<std::size_t> room_for(const Origin& origin, std::uint64_t next) const;
  // Forgets all origins that belong to this node and have at most this epoch.
  void drop(std::uint64_t node, std::uint32_t epoch);

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::vector<Origin> origins() const;
  [[nodiscard]] std::uint64_t runs_dropped() const { return runs_dropped_; }

 private:
  struct Slot {
    Run run;
    std::size_t charge = 0;  // the bytes that count against the capacity
  };
  struct Queue {
    std::map<std::uint64_t, Slot> runs;  // by first dot; never empty
    std::size_t bytes = 0;
  };
  using Queues = std::map<Origin, Queue>;

  bool insert(Run&& run, std::size_t charge);
  Run remove(Queues::iterator queue, std::uint64_t first);
  void note_drop(const Run& run);

  Queues queues_;
  std::map<Origin, std::uint64_t> last_dropped_;
  std::size_t capacity_;
  std::size_t bytes_ = 0;
  std::uint64_t runs_dropped_ = 0;
};

}  // namespace starling::replica
