// The indexes of sorted sets by score (decision 0006).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/base/yielder.h"
#include "server/replica/memtable/indexes/cell_indexes.h"
#include "server/replica/memtable/indexes/score_index.h"
#include "storage/store.h"

namespace starling::replica {

// An index, and its builder until the index has all members.
struct ScoreIndexState {
  ScoreIndex scores;
  std::unique_ptr<ScoreIndexBuilder> builder;

  [[nodiscard]] std::size_t size() const { return scores.size() + (builder ? builder->size() : 0); }
  [[nodiscard]] std::size_t allocations() const { return size(); }
  [[nodiscard]] std::size_t bytes() const {
    return scores.bytes() + (builder ? builder->bytes() : 0);
  }
};

// The first command that needs the index of a sorted set builds it from all members. From then on
// each change updates it. Runs on: main thread.
class ScoreIndexes : public CellIndexes<ScoreIndexState> {
 public:
  ScoreIndexes(MemTable& cells, LazyFree& garbage, std::uint64_t& uses, std::size_t memory_bytes);

  // A set with fewer members is sorted for each read, unless it is read often.
  static constexpr std::int64_t few_members = 64;
  // Counts an ordered read of a set without an index, and returns true if the set should get one:
  // it is large, or it is read often. Another small set may lose its index.
  [[nodiscard]] bool admit(const ObjectKey& object, std::int64_t members);

  // The pointer is valid until the next change or eviction. With `turns`, the index is built in
  // turns, and is pinned until the caller calls `unpin`.
  [[nodiscard]] StoreResult<ScoreIndex*> get(const ObjectKey& object, Yielder* turns = nullptr);
  // Follows the change of a cell of a sorted set.
  void note_change(const CellKey& key, const CellView& cell);

 private:
  // Small sets compete for slots, which bounds the number of their indexes. A read of the holder is
  // a vote for it, and a read of another set is one against it (Boyer and Moore's majority vote).
  struct Slot {
    ObjectKey holder;
    unsigned votes = 0;
  };
  [[nodiscard]] Slot& slot_of(const ObjectKey& object);

  StoreResult<bool> build(Cached& cached, BackfillStep& step);
  // The other half of a member; partial if only the disk knows it. A counter tombstone may be
  // missing.
  [[nodiscard]] CellView twin_in_memory(const ObjectKey& object, const CellName& name) const;
  [[nodiscard]] StoreResult<void> look_up(const ObjectKey& object, ScoreIndexState& index,
                                          const std::string& member) override;

  std::size_t slot_count_;
  std::vector<Slot> slots_;  // empty until the first read of a small set
};

}  // namespace starling::replica
