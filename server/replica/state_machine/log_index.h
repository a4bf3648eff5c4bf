// Finds entries in the log by their dots, to answer pulls and to repeat pushes.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/state_machine/record.h"
#include "storage/store.h"

namespace starling::replica {

// The log position of each run. Positions since the last checkpoint are in memory, older ones are
// rows of the state database.
// Runs on: main thread.
class LogIndex {
 public:
  explicit LogIndex(const Store& store) : store_(store) {}

  void add(std::uint64_t position, const Record& record);

  // The positions that no checkpoint has taken yet.
  [[nodiscard]] std::vector<LogPlace> take_unsaved();
  // The checkpoint at this log position is part of the state: the positions it took are rows now.
  void saved(std::uint64_t position);
  // The checkpoint failed: `take_unsaved` returns its positions again.
  void unsaved() { first_unsaved_ = saved_position_ + 1; }

  // Of one `read`. Each run takes a few microseconds, however small it is.
  static constexpr std::size_t max_runs = 16'384;
  struct Found {
    std::vector<Run> runs;     // consecutive; the first one contains dot after + 1
    bool below_floor = false;  // the log was truncated above these entries
  };
  // Reads the runs of `origin` that contain the dots (after, upto]. Returns as many whole runs as
  // fit into `max_bytes`, up to `max_runs`, and at least one. The first run may begin before
  // `after`; the receiver drops duplicates.
  [[nodiscard]] StoreResult<Found> read(const Origin& origin, std::uint64_t after,
                                        std::uint64_t upto, std::size_t max_bytes) const;
  // The log position of the run with this dot, or after a gap that of a later run of its origin.
  [[nodiscard]] StoreResult<std::optional<std::uint64_t>> find(const Dot& dot) const;

 private:
  struct Place {
    std::uint64_t last = 0;  // dot of the run
    std::uint64_t position = 0;
  };

  // Moves `rows`, the places of this origin in the state, forward to the run with this dot.
  [[nodiscard]] StoreResult<std::optional<std::uint64_t>> position_of(const Dot& dot,
                                                                      RowIterator& rows) const;

  const Store& store_;
  std::map<Origin, std::deque<Place>> recent_;  // ascending
  std::uint64_t saved_position_ = 0;
  std::uint64_t first_unsaved_ = 1;
  std::uint64_t last_added_ = 0;
};

}  // namespace starling::replica
