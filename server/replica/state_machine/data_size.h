// The size of the data, which --max-data bounds (R12.1).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "crdt/cell.h"
#include "crdt/entry.h"

namespace starling::replica {

// The size is logical, so it is the same at every member whatever its memory and its files hold.
// Example: `SET user:1 ann` makes 32 + 6 bytes for the key and 16 + 3 bytes for its value.
[[nodiscard]] std::int64_t key_size(const ObjectKey& key);
// 0 for a cell that has no value, and for headers and deadlines.
[[nodiscard]] std::int64_t cell_size(const CellName& name, const CellValue& value);

// A write does not read the value that it replaces, so no exact sum can be kept. Instead the key
// hashes are divided into segments. Each has the size that `DataSurvey` has last measured, and a
// guess of the changes since: every write counts as an addition, and every delete as one of average
// size. The survey keeps the sum of the guesses small.
// Runs on: main thread.
class DataSize {
 public:
  static constexpr unsigned segment_bits = 10;
  static constexpr std::size_t segments = std::size_t{1} << segment_bits;
  [[nodiscard]] static std::uint64_t first_hash(std::size_t segment) {
    return std::uint64_t{segment} << (key_hash_bits - segment_bits);
  }

  struct Tally {
    std::int64_t bytes = 0;
    std::int64_t keys = 0;
    std::int64_t cells = 0;
    std::int64_t evictable_keys = 0;
  };
  struct Segment {
    Tally measured;  // less the bytes that were evicted since
    std::int64_t added = 0;
    std::int64_t removed = 0;
    bool is_measured = false;
    bool is_stale = true;
  };

  [[nodiscard]] bool is_on() const { return !segments_.empty(); }
  void turn_on();
  void turn_off();
  // Forgets all measurements, after a change that may concern any key.
  void restart();
  [[nodiscard]] std::uint64_t restarts() const { return restarts_; }

  // -- changes; these require `is_on` --
  // `is_new_key`: no earlier op of the entry has just written this key.
  void note(const Op& op, std::uint64_t key_hash, bool is_new_key, bool is_own);
  void note_eviction(std::uint64_t key_hash, std::int64_t bytes);

  // -- for the survey --
  [[nodiscard]] bool is_stale(std::size_t segment) const { return segments_[segment].is_stale; }
  // The segment with the largest guess, if that exceeds `bytes` and is worth a visit.
  [[nodiscard]] std::optional<std::size_t> hottest(std::int64_t bytes) const;
  // A visit may take many ticks. The changes meanwhile remain as guesses.
  [[nodiscard]] Segment begin_visit(std::size_t segment);
  void end_visit(std::size_t segment, const Segment& before, const Tally& found);

  // -- sums --
  [[nodiscard]] std::int64_t estimate() const {
    return std::max<std::int64_t>(sum_.measured.bytes + sum_.added - sum_.removed, 0);
  }
  // Without the additions, which may have been overwrites. Keys are evicted by this figure.
  [[nodiscard]] std::int64_t confirmed() const { return sum_.measured.bytes - sum_.removed; }
  [[nodiscard]] std::int64_t uncertainty() const { return std::max(sum_.added, sum_.removed); }
  [[nodiscard]] const Tally& measured() const { return sum_.measured; }
  [[nodiscard]] bool is_complete() const { return unmeasured_ == 0; }
  [[nodiscard]] bool any_stale() const { return stale_ > 0; }
  // These two only grow.
  [[nodiscard]] std::int64_t added_here() const { return added_here_; }
  [[nodiscard]] std::int64_t evicted() const { return evicted_; }

 private:
  // Marks the segment as stale.
  Segment& change(std::uint64_t key_hash);

  std::vector<Segment> segments_;
  Segment sum_;
  std::size_t unmeasured_ = 0;
  std::size_t stale_ = 0;
  std::uint64_t restarts_ = 0;
  std::int64_t added_here_ = 0;  // by clients of this node
  std::int64_t evicted_ = 0;     // by any member
};

}  // namespace starling::replica
