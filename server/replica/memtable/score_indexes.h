// The indexes of sorted sets by score (decision 0006).
#pragma once

#include <string>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/base/yielder.h"
#include "server/replica/memtable/index_cache.h"
#include "server/replica/memtable/score_index.h"
#include "storage/store.h"

namespace starling::replica {

class MemTable;

// The first command that needs the index of a sorted set builds it from all members. From then on
// each change updates it. Runs on: core strand.
class ScoreIndexes : public IndexCache<ScoreIndex> {
 public:
  ScoreIndexes(MemTable& cells, LazyFree& garbage, std::uint64_t& uses)
      : IndexCache(garbage, uses), cells_(cells) {}

  // The pointer is valid until the next change or eviction. With `turns`, the index is built in
  // turns, and is pinned until the caller calls `unpin`.
  [[nodiscard]] StoreResult<ScoreIndex*> get(const ObjectKey& object, Yielder* turns = nullptr);
  // Follows the change of a cell of a sorted set.
  void note_change(const CellKey& key);

 private:
  StoreResult<ScoreIndex> build(const ObjectKey& object, Yielder* turns);
  void catch_up_in_memory(const ObjectKey& object, Cached& cached);
  StoreResult<void> catch_up(const ObjectKey& object, Cached& cached);

  MemTable& cells_;
};

}  // namespace starling::replica
