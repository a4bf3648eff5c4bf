// The size of the data, which --max-data bounds (R12.1).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "crdt/cell.h"
#include "crdt/entry.h"
#include "server/replica/state_machine/eviction/expiring_bytes.h"
#include "server/replica/state_machine/eviction/largest_keys.h"

namespace starling::replica {

// The size is logical, so it is the same at every member whatever its memory and its files hold.
// Example: `SET user:1 ann` makes 32 + 6 bytes for the key and 16 + 3 bytes for its value.
[[nodiscard]] std::int64_t key_size(const ObjectKey& key);
// 0 for a cell that has no value, and for headers and deadlines.
[[nodiscard]] std::int64_t cell_size(const CellName& name, const CellValue& value);
// False for the texts of scripts. They are never evicted, and any client can add more.
[[nodiscard]] bool counts_for_size(const ObjectKey& key);

struct MeasuredKey {
  ObjectKey key;
  std::uint64_t hash = 0;
  std::int64_t bytes = 0;
  std::int64_t cells = 0;
  std::optional<std::int64_t> deadline{};
  std::int64_t changed_bytes = 0;  // not 0: the size is that of an earlier visit
};

// A write does not read the value that it replaces, so no exact sum can be kept. Instead the key
// hashes are divided into segments. Each has the size that `DataSurvey` has last measured, and a
// guess of the changes since: every write counts as an addition, and every delete as one of average
// size, unless the key is among the largest. The survey keeps the sum of the guesses small.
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
    std::int64_t hidden_keys = 0;  // evicted, and not deleted yet; not among `keys`
  };
  struct Figures {
    Tally measured;  // less the bytes that are known to be gone since
    std::int64_t added = 0;
    std::int64_t removed = 0;
  };
  // A key that is not part of the measured size, and the guess of its size.
  struct NewKey {
    ObjectKey key;
    std::uint64_t hash = 0;
    std::int64_t added = 0;
  };

  [[nodiscard]] bool is_on() const { return !segments_.empty(); }
  void turn_on();
  void turn_off();
  // Forgets all measurements, after a change that may concern any key.
  void restart();
  [[nodiscard]] std::uint64_t restarts() const { return restarts_; }

  // -- changes; these require `is_on` --
  // `is_first_write`: no earlier op of the entry has just written this key.
  void note(const Op& op, std::uint64_t key_hash, bool is_first_write, bool is_own);
  // `kind`: the deadline of the key, or that of a field.
  void note_deadline(std::uint64_t key_hash, CellKind kind, std::int64_t deadline_ms);
  // A restore or an import writes a large collection in several such entries.
  void note_bulk_write(std::uint64_t key_hash) { bulk_writes_[key_hash] = now_ms_; }
  [[nodiscard]] bool is_written_in_bulk(std::uint64_t key_hash) const {
    return bulk_writes_.contains(key_hash);
  }
  // `bytes`: the sum of their sizes.
  void note_evictions(std::span<const std::uint64_t> key_hashes, std::int64_t bytes);
  // Counts the keys that may have expired as removed. The time is on the clock for deadlines.
  void advance(std::int64_t now_ms);
  [[nodiscard]] std::int64_t now_ms() const { return now_ms_; }

  // -- new keys, which are measured without their neighbours --
  // Call this before `note` of the op that creates the key.
  void note_new_key(const ObjectKey& key, std::uint64_t key_hash);
  [[nodiscard]] std::optional<NewKey> take_new_key();
  void confirm(const NewKey& guess, const MeasuredKey& key);

  // -- for the survey --
  [[nodiscard]] bool is_stale(std::size_t segment) const { return segments_[segment].is_stale; }
  // The segment with the largest guess, if that exceeds `bytes` and is worth a visit.
  [[nodiscard]] std::optional<std::size_t> hottest(std::int64_t bytes) const;
  // A visit may take many ticks. The changes meanwhile remain as guesses.
  [[nodiscard]] Figures begin_visit(std::size_t segment);
  void found(const MeasuredKey& key);
  void found_expiring(std::uint64_t key_hash, std::int64_t deadline_ms, std::int64_t bytes);
  void end_visit(std::size_t segment, const Figures& before, const Tally& found);
  // Null if the key is not among the largest of its segment.
  [[nodiscard]] const LargestKeys::Key* large_key(std::uint64_t key_hash) {
    return segment_of(key_hash).largest.find(key_hash);
  }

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
  struct Segment : Figures {
    std::int64_t bytes_per_key = 0;  // averages without the largest keys
    std::int64_t bytes_per_cell = 0;
    bool is_measured = false;
    bool is_stale = true;
    bool is_being_visited = false;
    LargestKeys largest;
    ExpiringBytes expiring;
  };

  [[nodiscard]] Segment& segment_of(std::uint64_t key_hash) {
    return segments_[key_hash >> (key_hash_bits - segment_bits)];
  }
  Segment& mark_stale(Segment& segment);
  void guess_removal(Segment& segment, std::int64_t bytes);
  void remove_large_key(Segment& segment, const LargestKeys::Key& key);

  std::vector<Segment> segments_;
  Figures sum_;
  std::map<std::uint64_t, NewKey> new_keys_;  // by hash; beyond a limit new keys stay guesses
  std::map<std::uint64_t, std::int64_t> bulk_writes_;  // the times of recent ones, by key hash
  std::size_t unmeasured_ = 0;
  std::size_t stale_ = 0;
  std::uint64_t restarts_ = 0;
  std::int64_t now_ms_ = 0;
  std::int64_t due_ms_ = never_expires;  // no bytes expire earlier
  std::int64_t added_here_ = 0;          // by clients of this node
  std::int64_t evicted_ = 0;             // by any member
};

}  // namespace starling::replica
