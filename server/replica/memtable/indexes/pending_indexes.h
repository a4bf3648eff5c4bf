// The pending entries of consumer groups by consumer (decision 0047). Derived data: local, never
// replicated (R4.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/types/stream_group.h"
#include "server/replica/base/yielder.h"
#include "server/replica/memtable/indexes/cell_indexes.h"
#include "storage/store.h"

namespace starling::replica {

// The IDs of the pending entries of all groups of one stream.
class PendingIndex {
 public:
  static constexpr std::size_t bytes_each = 112;                             // two nodes of trees
  using Consumers = std::map<std::string, std::set<StreamId>, std::less<>>;  // no set is empty

  PendingIndex() = default;
  PendingIndex(PendingIndex&&) = default;  // a copy would point into the original
  PendingIndex& operator=(PendingIndex&&) = default;

  // Notes the new value of a cell of the kind `stream_state`, if that is a pending entry.
  void set(std::string_view subkey, const CellValue& value);
  [[nodiscard]] const Consumers& consumers(std::string_view group) const;

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t allocations() const { return 2 * size_; }
  [[nodiscard]] std::size_t bytes() const { return size_ * bytes_each + name_bytes_; }

 private:
  struct Group {
    Consumers consumers;
    std::map<StreamId, Consumers::iterator> owners;
  };
  void add(const PendingName& name, std::string consumer);
  void remove(const PendingName& name);

  std::map<std::string, Group, std::less<>> groups_;  // those with pending entries
  std::size_t size_ = 0;
  std::size_t name_bytes_ = 0;
};

// The first command that counts pending entries, or wants those of one consumer, builds the index
// of the stream. From then on each change updates it. Runs on: main thread.
class PendingIndexes : public CellIndexes<PendingIndex> {
 public:
  // `max_bytes`: of one index.
  PendingIndexes(MemTable& cells, LazyFree& garbage, std::uint64_t& uses, std::size_t few_cells,
                 std::size_t max_bytes);

  // False if the groups of a stream have too few cells to need an index, or too many for memory.
  [[nodiscard]] bool admits(std::size_t cells) const {
    return cells > few_cells_ && cells <= max_bytes_ / PendingIndex::bytes_each;
  }
  // The pointer is valid until the next change or eviction. With `turns`, the index is built in
  // turns.
  [[nodiscard]] StoreResult<const PendingIndex*> get(const ObjectKey& stream, Yielder* turns);
  // Follows the change of a cell of the kind `stream_state`. A partial one lacks the concurrent
  // deliveries on disk, so the next reader looks it up.
  void note_change(const CellKey& key, const CellView& cell);

 private:
  [[nodiscard]] StoreResult<void> look_up(const ObjectKey& stream, PendingIndex& index,
                                          const std::string& subkey) override;

  std::size_t few_cells_;
  std::size_t max_bytes_;
};

}  // namespace starling::replica
