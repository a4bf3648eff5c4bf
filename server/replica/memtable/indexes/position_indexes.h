// The indexes of lists by element number (decision 0020).
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "crdt/cell_key.h"
#include "server/replica/base/yielder.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/indexes/cell_indexes.h"
#include "server/replica/memtable/indexes/position_index.h"
#include "storage/store.h"

namespace starling::replica {

// The index of a list reads positions from both ends, as far as commands need them. From then on
// each change updates it. Runs on: main thread.
class PositionIndexes : public CellIndexes<PositionIndex> {
 public:
  PositionIndexes(MemTable& cells, LazyFree& garbage, std::uint64_t& uses);

  // Reads from each end as far as `reach` says. The pointer is valid until the next change or
  // eviction. With `turns`, the index is read in turns, and is pinned until the caller calls
  // `unpin`.
  [[nodiscard]] StoreResult<PositionIndex*> get(const ObjectKey& object, const ListReach& reach,
                                                Yielder* turns = nullptr);
  // The number of elements that `get` would have to read. nullopt: the list is so short that it
  // needs no index.
  [[nodiscard]] std::optional<std::size_t> unread(const ObjectKey& object, const ListReach& reach);
  // Follows the change of a list element. `now` is unknown after a kill of a cell on disk.
  void note_change(const CellKey& key, Presence now);

 private:
  [[nodiscard]] StoreResult<void> look_up(const ObjectKey& object, PositionIndex& index,
                                          const std::string& position) override;
  StoreResult<bool> extend(PositionIndex& index, const ListReach& reach, BackfillStep& step);
  StoreResult<void> read_on(const ObjectKey& object, PositionIndex& index);
  StoreResult<void> read_back(const ObjectKey& object, PositionIndex& index);
};

}  // namespace starling::replica
