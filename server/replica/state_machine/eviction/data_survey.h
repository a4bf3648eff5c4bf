// Measures the data segment by segment, and meets the candidates for eviction on its way (R12.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "server/replica/base/eviction_policy.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

class ObjectWalk;

// A hand goes round the segments of `DataSize`. Keys lie in the order of their hashes, so the hand
// reads the disk sequentially, and any stretch of its way is a random sample of the keys. A segment
// with a hot key is visited out of turn. Foreign and expired keys do not count.
// Runs on: main thread.
class DataSurvey {
 public:
  explicit DataSurvey(Group& group) : group_(group), size_(group.evictions().data_size()) {}

  struct Sample {
    std::vector<MeasuredKey> keys;  // evictable ones
    std::size_t segments = 0;       // that the hand has passed for them
  };
  // Works for about half a millisecond. Without a `sample` the hand skips unchanged segments.
  // `hot_bytes`: as for DataSize::hottest. A failed step may be repeated.
  [[nodiscard]] StoreResult<void> step(EvictionPolicy policy, std::int64_t hot_bytes,
                                       Sample* sample);
  // Measures keys of DataSize::take_new_key, for about half a millisecond at most.
  [[nodiscard]] StoreResult<void> measure_new_keys(EvictionPolicy policy);
  // The key with this hash; nullopt if there is none that the policy may evict.
  [[nodiscard]] StoreResult<std::optional<MeasuredKey>> find(EvictionPolicy policy,
                                                             std::uint64_t key_hash);
  [[nodiscard]] bool has_work() const { return visit_ || size_.any_stale(); }

 private:
  struct Reading {
    MeasuredKey key;
    std::optional<CellName> rest{};  // of a large object: the first cell that is not counted yet
    std::unordered_map<std::uint32_t, std::int64_t> field_deadlines{};  // by the hash of the field
    bool is_evicted = false;
  };
  struct Visit {
    std::size_t segment = 0;
    bool is_in_turn = true;
    DataSize::Figures before;
    std::uint64_t place = 0;  // the key hash at which it continues
    DataSize::Tally found{};
    std::optional<Reading> large{};
  };

  void begin_visit(std::size_t segment, bool is_in_turn);
  // Moves the hand to the next segment that needs a visit, by at most `moves` segments.
  void advance_hand(std::size_t& moves);
  [[nodiscard]] StoreResult<void> read_keys(ObjectWalk& walk);
  [[nodiscard]] StoreResult<void> read_large();
  [[nodiscard]] StoreResult<void> read_on(Reading& reading);
  [[nodiscard]] MemTable::Walk see(Reading& reading, const CellName& name, const CellValue& value);
  // The size of a cell; 0 for a field that has ended.
  [[nodiscard]] std::int64_t live_size(const Reading& reading, const CellName& name,
                                       const CellValue& value);
  // Takes the size of an earlier visit instead of reading the rest, unless the key has changed
  // much.
  [[nodiscard]] bool recall(Reading& reading);
  [[nodiscard]] bool has_expired(const MeasuredKey& key) const;
  // Completes the size of a key whose cells are read. Returns false if it has none.
  [[nodiscard]] bool complete(MeasuredKey& key);
  void count(Reading&& reading);

  Group& group_;
  DataSize& size_;
  std::uint64_t restarts_ = 0;  // of `size_`
  std::size_t hand_ = 0;
  std::optional<Visit> visit_;
  // Of the running step.
  EvictionPolicy policy_ = EvictionPolicy::noeviction;
  Sample* sample_ = nullptr;
  std::int64_t work_left_ = 0;  // in cells
};

}  // namespace starling::replica
