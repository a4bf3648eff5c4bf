// The cells in memory, over the state on disk (R5.2, R5.3).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/small_vector.h"
#include "crdt/types/list.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/base/lazy_free.h"
#include "server/replica/base/yielder.h"
#include "server/replica/memtable/cell_walk.h"
#include "server/replica/memtable/checkpoints.h"
#include "server/replica/memtable/element_counts.h"
#include "server/replica/memtable/eviction.h"
#include "server/replica/memtable/expiry_queue.h"
#include "server/replica/memtable/generations.h"
#include "server/replica/memtable/indexes/backfills.h"
#include "server/replica/memtable/indexes/indexes.h"
#include "server/replica/memtable/key_counts.h"
#include "server/replica/memtable/key_lists.h"
#include "server/replica/memtable/memtable_limits.h"
#include "server/replica/memtable/scan_cursors.h"
#include "server/replica/memtable/stored/loader.h"
#include "server/replica/memtable/stored/stored_filter.h"
#include "server/replica/memtable/writer.h"
#include "storage/store.h"

namespace starling::replica {

// The error for a long command that gets no further turn.
[[nodiscard]] StoreError stopped();
// The error for a command that needs more than `limit` bytes of working memory.
[[nodiscard]] StoreError out_of_command_memory(std::size_t limit);

// Each object in memory is an `ObjectEntry` with pages of encoded cells (decision 0046). This class
// reads them, and owns the parts that do all else: `writer`, `checkpoints` and `eviction`.
// Any read may load cells and evict others. So each view or pointer that a read returns is valid
// only until the next call. Runs on: main thread.
class MemTable {
 public:
  using Limits = MemTableLimits;
  // Without `clocks`, all deadlines are on the clock of this process.
  MemTable(const Store& store, const OriginTable& origins, const Limits& limits,
           const DeadlineClocks* clocks = nullptr)
      : store_(store), origins_(origins), limits_(limits), clocks_(clocks), filter_(new_filter()) {}
  MemTable(const MemTable&) = delete;
  MemTable& operator=(const MemTable&) = delete;

  // -- keys --
  // The types and the deadline of a key. Every command asks for them first.
  struct Look {
    std::uint16_t types = 0;      // the types that have a value, as bits of `bit_of`
    bool has_increments = false;  // the string has a counter cell, even one that was reset
    bool has_deadline_cell = false;
    std::optional<std::int64_t> deadline;
    std::int64_t list_elements = 0;
    // Set if fields of the hash may have deadlines: none ends before (never_expires: none does).
    std::optional<std::int64_t> first_field_ends;
  };
  [[nodiscard]] static constexpr std::uint16_t bit_of(ObjectType type) {
    return static_cast<std::uint16_t>(1u << static_cast<unsigned>(type));
  }
  // The types that have elements, fields or members, as bits of `bit_of`.
  [[nodiscard]] static std::uint16_t types_with_items(const Counts& counts);
  [[nodiscard]] StoreResult<Look> look(const ObjectKey& object);
  [[nodiscard]] StoreResult<Counts> counts(const ObjectKey& object);
  // True if the object has a value, not only attributes such as a deadline. Loads few cells.
  [[nodiscard]] StoreResult<bool> exists(const ObjectKey& object);

  // -- cells --
  // Returns the whole cell; empty if there is none.
  [[nodiscard]] StoreResult<CellView> cell(const ObjectKey& object, const CellName& name);
  // The same as a decoded copy.
  [[nodiscard]] StoreResult<const CellValue*> read(const ObjectKey& object, const CellName& name);
  [[nodiscard]] StoreResult<const CellValue*> read(const CellKey& key) {
    return read(key.object, key.cell);
  }
  // The part of an object that needs no read of the disk.
  [[nodiscard]] Cells in_memory(const ObjectKey& object) const {
    const ObjectEntry* const entry = objects_.find(object);
    return entry != nullptr ? entry->cells : Cells();
  }

  // -- walks --
  // Visits the cells of an object in the order of names, from `first` to the last cell of kind
  // `last`. With `turns`, other commands may run between two cells. They must not touch this object
  // (KeyLocks).
  using Walk = WalkOn;
  using Visit = WalkVisitor;
  [[nodiscard]] StoreResult<void> for_each(const ObjectKey& object, const CellName& first,
                                           CellKind last, const Visit& visit,
                                           Yielder* turns = nullptr);
  // Visits the cells whose subkeys begin with `prefix`, and passes no removed cell behind them.
  // Requires a kind without element hashes.
  [[nodiscard]] StoreResult<void> for_each_with_prefix(const ObjectKey& object, CellKind kind,
                                                       std::string_view prefix, const Visit& visit);
  // Like `for_each`, but gives up and returns false after `max_count` cells. Removed cells count,
  // too.
  [[nodiscard]] StoreResult<bool> for_each_within(const ObjectKey& object, const CellName& first,
                                                  CellKind last, const Visit& visit,
                                                  std::int64_t max_count);
  // Visits the next cells, as far as the step allows, and moves the cursor. Returns true, and sets
  // the cursor to nullopt, if no cell is left.
  using VisitCell = std::function<void(const CellName&, const CellValue&)>;
  [[nodiscard]] StoreResult<bool> for_next(BackfillStep& step, std::optional<CellCursor>& cursor,
                                           const VisitCell& visit);

  // The cells that walks, single reads and deletes have passed, including removed ones. This
  // measures work independently of the machine.
  [[nodiscard]] std::uint64_t cells_visited() const { return cells_visited_; }
  void count_visits(std::uint64_t cells = 1) { cells_visited_ += cells; }

  // -- prefetches --
  // Prefetches the objects and elements that the next commands will read. Their cache misses then
  // overlap (group prefetching; Chen, Ailamaki, Gibbons, Mowry 2004).
  struct PrefetchHint {
    std::uint64_t key_hash = 0;  // of an object
    std::uint32_t element = 0;   // the hash of one of its elements; 0: none

    static PrefetchHint of(std::uint8_t db, std::string_view key, std::string_view element) {
      return {hash_key(db, key), element.empty() ? 0 : hash_key(element)};
    }
  };
  static constexpr std::size_t max_prefetched = 32;  // in one call
  void prefetch(std::span<const PrefetchHint> asked) const;
  // For a loop over `items`, at its item `i`: prefetches the objects of the next ones from time to
  // time. Each item would otherwise wait for memory at every step of the way to its object.
  template <typename Item, typename HashOf>
  void prefetch_at(std::size_t i, std::span<const Item> items, const HashOf& key_hash_of) const {
    if (i % max_prefetched != 0 || i + 1 >= items.size()) {
      return;
    }
    SmallVector<PrefetchHint, max_prefetched> hints;
    for (const Item& item : items.subspan(i, std::min(items.size() - i, max_prefetched))) {
      hints.push_back({key_hash_of(item)});
    }
    prefetch({hints.data(), hints.size()});
  }

  // -- parts --
  [[nodiscard]] Writer& writer() { return writer_; }
  [[nodiscard]] Checkpoints& checkpoints() { return checkpoints_; }
  [[nodiscard]] const Checkpoints& checkpoints() const { return checkpoints_; }
  [[nodiscard]] Eviction& eviction() { return eviction_; }
  [[nodiscard]] const Eviction& eviction() const { return eviction_; }
  [[nodiscard]] Loader& loader() { return loader_; }
  [[nodiscard]] const Loader& loader() const { return loader_; }
  [[nodiscard]] Generations& generations() { return generations_; }
  [[nodiscard]] const Generations& generations() const { return generations_; }
  [[nodiscard]] ExpiryQueue& expiry_queue() { return expiry_queue_; }
  [[nodiscard]] const ExpiryQueue& expiry_queue() const { return expiry_queue_; }
  [[nodiscard]] Indexes& indexes() { return indexes_; }
  [[nodiscard]] Backfills& backfills() { return backfills_; }
  [[nodiscard]] ElementCounts& element_counts() { return element_counts_; }
  [[nodiscard]] KeyCounts& key_counts() { return key_counts_; }
  [[nodiscard]] KeyLists& key_lists() { return key_lists_; }
  [[nodiscard]] ScanCursors& scan_cursors() { return scan_cursors_; }
  [[nodiscard]] StoredFilter& filter() { return filter_; }  // of stored and of dirty objects
  [[nodiscard]] StoredFilter new_filter() const { return StoredFilter(limits_.memory_bytes / 8); }
  [[nodiscard]] ObjectTable& objects() { return objects_; }
  [[nodiscard]] PagePool& pages() { return pages_; }
  [[nodiscard]] LazyFree& garbage() { return garbage_; }
  [[nodiscard]] std::size_t bytes() const {
    return pages_.bytes() + objects_.bytes() + checkpoints_.bytes() + filter_.bytes() +
           indexes_.bytes() + expiry_queue_.bytes() + eviction_.bytes();
  }

  // Call this after each tick: they may have a copy of a long value.
  void free_buffers();

  [[nodiscard]] const Store& store() const { return store_; }
  [[nodiscard]] const OriginTable& origins() const { return origins_; }
  [[nodiscard]] const Limits& limits() const { return limits_; }
  // How far the clocks of other processes are ahead; null if all agree.
  [[nodiscard]] const DeadlineOffsets* offsets() const {
    return clocks_ == nullptr ? nullptr : clocks_->offsets();
  }

  // -- for the parts --
  // True if the object is neither in memory nor on disk.
  [[nodiscard]] bool is_nowhere(const ObjectKey& object) const {
    return objects_.find(object) == nullptr && !filter_.may_hold(objects_.hash_of(object));
  }
  // The entry of an object; made if there is none. Reads nothing.
  [[nodiscard]] ObjectEntry& hold(const ObjectKey& object) {
    ObjectEntry* const entry = objects_.find(object);
    return entry != nullptr ? *entry : add(object);
  }
  // The entry after `Loader::load`; null if the object is nowhere.
  [[nodiscard]] StoreResult<ObjectEntry*> load(const ObjectKey& object) {
    ObjectEntry* const entry = objects_.find(object);
    if (entry == nullptr || !entry->cells.is_complete()) {
      return load_incomplete(object);
    }
    entry->is_used = true;
    return entry;
  }

 private:
  [[nodiscard]] ObjectEntry& add(const ObjectKey& object);
  [[nodiscard]] StoreResult<ObjectEntry*> load_incomplete(const ObjectKey& object);
  [[nodiscard]] StoreResult<CellView> cell(ObjectEntry& entry, const CellName& name);
  [[nodiscard]] bool look_at_single_cells(const Cells& cells, Look& look) const;

  const Store& store_;
  const OriginTable& origins_;
  Limits limits_;
  const DeadlineClocks* clocks_;
  LazyFree garbage_;
  PagePool pages_{limits_.page_cells, garbage_};
  ObjectTable objects_;
  Generations generations_{objects_, pages_};
  StoredFilter filter_;
  Backfills backfills_{limits_.backfill_cells};
  Indexes indexes_{*this};
  ExpiryQueue expiry_queue_{store_, generations_, origins_, clocks_};
  ElementCounts element_counts_{*this};
  KeyCounts key_counts_{*this, generations_};
  KeyLists key_lists_;
  ScanCursors scan_cursors_;
  Loader loader_{*this, store_};
  Writer writer_{*this, origins_};
  Checkpoints checkpoints_{*this};
  Eviction eviction_{*this, limits_.memory_bytes};
  CellValue decoded_;  // the result of `read`
  std::uint64_t cells_visited_ = 0;
};

}  // namespace starling::replica
