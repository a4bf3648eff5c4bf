// The conflict journal of one node: its latest conflicts, bounded in number, stored in the state
// database (R4.6).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/replica/conflicts/conflict.h"

namespace starling::replica {

// Rows of the state database to write. nullopt deletes the row.
using ConflictRows = std::map<std::string, std::optional<std::string>>;

// Lines are found by the name of the conflict, so a conflict that is reported twice (by a replay,
// or by another op on the same cell) gives one line.
// When the journal is full, the oldest lines are dropped, and older conflicts are not added again.
// Lines of the same time are ordered by name.
// Each checkpoint writes the rows from `take_rows` in the same file as the cells up to its log
// position. A replay of the log after that position reports the later conflicts again.
// Runs on: main thread; a checkpoint job has a journal of its own.
class ConflictJournal {
 public:
  struct Limits {
    std::size_t lines = 10'000;
    // For all lines together: they contain user keys, which may be long.
    std::size_t bytes = 10'000 * 800;
    static Limits of_lines(std::size_t lines) { return {lines, lines * 800}; }
  };
  explicit ConflictJournal(const Limits& limits) : limits_(limits) {}

  void note(Conflict conflict);
  // Like `note`, for a line whose row a checkpoint job has written.
  void note_stored(const Conflict& conflict);
  // Adds the number of lines that another journal has dropped.
  void note_dropped(std::uint64_t count, Hlc up_to);

  // -- reading --
  [[nodiscard]] std::size_t size() const { return lines_.size(); }
  [[nodiscard]] const Limits& limits() const { return limits_; }
  // The number of dropped lines since the data directory was created, and the time of the latest
  // one. The journal has no lines older than that.
  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }
  [[nodiscard]] Hlc dropped_up_to() const { return dropped_up_to_.first; }
  // The number of new lines since the process started.
  [[nodiscard]] std::uint64_t count(ConflictClass of) const {
    return counts_[static_cast<std::size_t>(of)];
  }
  // Visits the lines, newest first, until the visitor returns false.
  void for_each(const std::function<bool(const Conflict&)>& visit) const;

  // -- rows --
  [[nodiscard]] ConflictRows take_rows();
  // Call this when the checkpoint with the last rows from `take_rows` has ended. If the checkpoint
  // failed, `take_rows` returns these rows again.
  void rows_written(bool written);
  // At a start: call `restore` for each stored row, then `restored`, which applies the limits. Rows
  // that do not decode are ignored and stay on disk.
  void restore(std::string_view key, std::string_view value);
  void restored() { shrink(); }
  // Conflicts that were found during recovery do not count as new.
  void forget_counts() { counts_ = {}; }

 private:
  using Place = std::pair<Hlc, ConflictId>;

  void note_dropped(std::uint64_t count, const Place& up_to);
  void insert(Conflict conflict);
  void shrink();
  void erase(std::map<ConflictId, Conflict>::iterator line);

  Limits limits_;
  std::map<ConflictId, Conflict> lines_;
  std::set<Place> by_time_;
  std::size_t bytes_ = 0;
  std::uint64_t dropped_ = 0;
  Place dropped_up_to_;
  std::array<std::uint64_t, conflict_classes> counts_{};
  std::set<ConflictId> changed_;   // lines whose rows on disk are out of date
  std::set<ConflictId> unstored_;  // those of them that have no row
  std::set<ConflictId> taken_;     // lines whose rows are being written
};

// The key of the row with the number of dropped lines. It comes before the rows of the lines.
[[nodiscard]] std::string dropped_conflicts_key();

}  // namespace starling::replica
