// The changes between two checkpoints, and what they mean for the number of items (R5.2, R4.1).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <boost/container/devector.hpp>
#include <boost/intrusive/list.hpp>

#include "crdt/allocated.h"
#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/base/lazy_free.h"
#include "server/replica/base/prefetch.h"
#include "server/replica/memtable/cells.h"
#include "server/replica/memtable/counts.h"
#include "server/replica/memtable/object_table.h"
#include "server/replica/memtable/packed_object.h"
#include "server/replica/memtable/range_tombstones.h"
#include "storage/store.h"

namespace starling::replica {

// The dirty cells of one object in one generation. Its `ObjectEntry` owns the cells. While a
// checkpoint reads them, the main thread copies a cell before it changes it.
class ObjectChanges : public boost::intrusive::list_base_hook<> {
 public:
  ObjectChanges(ObjectEntry& entry, std::uint8_t mark) : entry_(entry), mark_(mark) {}
  ObjectChanges(const ObjectChanges&) = delete;
  ObjectChanges& operator=(const ObjectChanges&) = delete;
  ObjectChanges(ObjectChanges&&) = delete;
  ObjectChanges& operator=(ObjectChanges&&) = delete;
  ~ObjectChanges() = default;

  [[nodiscard]] const ObjectKey& key() const { return entry_.key; }
  [[nodiscard]] std::uint64_t key_hash() const { return entry_.key_hash; }
  // Only for the main thread.
  [[nodiscard]] ObjectEntry& entry() const { return entry_; }
  [[nodiscard]] std::uint8_t mark() const { return mark_; }

  // For a walk over many objects. The second call reads the memory that the first has prefetched.
  void prefetch_entry() const {
    prefetch_object(&entry_);
    prefetch_line(static_cast<const void*>(cells.data()));
  }
  void prefetch_first_cells() const {
    for (std::size_t i = 0; i < std::min(cells.size(), cells_ahead); ++i) {
      prefetch_object(cells[i]);
    }
  }
  static constexpr std::size_t cells_ahead = 8;  // that are prefetched

  // Nearly in the order in which they became dirty.
  boost::container::devector<Cells::value_type*> cells;
  // Whether the object existed before these changes, and whether it exists with them. `existed`
  // only changes with a kill of a whole database.
  Presence existed = Presence::unknown;
  Presence exists = Presence::unknown;
  bool undecided = false;  // see MemTable::leave_undecided
  // The derived rows before these changes, if the main thread knew them; the checkpoint reads the
  // others. They assume that the checkpoint before succeeds, and are dropped if it fails.
  std::optional<Counts> stored_counts;
  std::optional<std::int64_t> stored_deadline;  // of the key, as by `index_time`

  // -- only for the main thread --
  bool waits_for_look = false;  // it is in KeyChange::open
  // A delete of the whole object has taken its registers out of the memtable. The checkpoint still
  // reads them.
  bool registers_dropped = false;
  // The object was packed and dirty, and has rows on disk or in the checkpoint before.
  bool follows_packed_rows = false;
  std::uint32_t first_index =
      0;                  // `TableCell::index` of the first cell; `Generation::take` raises it
  std::size_t bytes = 0;  // memory of the cells
  // If `ObjectEntry::counts` is known, it includes the change by the first so many cells. The
  // others are counted when a command needs the number.
  std::size_t counted = 0;
  bool needs_whole_count = false;  // a count of one cell after the other has given up
  [[nodiscard]] bool has_uncounted() const { return counted < cells.size(); }

  [[nodiscard]] bool existence_is_open() const {
    return existed == Presence::unknown || exists == Presence::unknown;
  }

 private:
  ObjectEntry& entry_;
  std::uint8_t mark_;
};

// The generation to which the last change of a packed object belongs.
enum class Where : std::uint8_t { clean, frozen, live };

// All changes between two freezes. Each dirty cell and each dirty `PackedObject` bears the mark of
// its generation. So when a checkpoint has written a generation, all of it is clean without a
// visit. The object table owns the newest version of a packed object. The generation owns a
// replaced version that its checkpoint still writes.
class Generation {
 public:
  using Objects = boost::intrusive::list<ObjectChanges>;
  using PackedObjects = PackedList<PackedObject>;

  // At most three generations exist at a time, so their marks differ. A mark has six bits
  // (`PackedObject::mark`) and is never 0.
  explicit Generation(std::uint32_t number) : mark_(static_cast<std::uint8_t>(1 + number % 63)) {}
  Generation(Generation&& other) noexcept : mark_(0) { *this = std::move(other); }
  Generation& operator=(Generation&& other) noexcept;
  ~Generation();

  // The change of the number of keys in one database.
  struct KeyChange {
    std::int64_t sum = 0;  // over the objects whose existence before and after is known
    std::vector<ObjectChanges*>
        open;               // all other objects, and perhaps some that were decided since
    std::size_t blind = 0;  // strings whose `existed` is unknown; `sum` leaves them out
    // A kill of the whole database belongs to this generation. So no key existed before it.
    bool emptied = false;

    [[nodiscard]] std::size_t unknown() const { return open.size() + blind; }
  };

  // The changes of the object in this generation, or null.
  [[nodiscard]] ObjectChanges* object(const ObjectEntry* entry) const {
    if (entry != nullptr) {
      for (ObjectChanges* changes : entry->changes) {
        if (changes != nullptr && changes->mark() == mark_) {
          return changes;
        }
      }
    }
    return nullptr;
  }
  // Requires that the object has no changes in this generation yet.
  ObjectChanges& enter(ObjectEntry& entry, Presence existed);
  void leave(ObjectChanges& object);
  // Makes the cell a dirty one of this generation, or takes it out.
  void add(ObjectChanges& object, Cells::value_type& cell);
  void remove(ObjectChanges& object, const Cells::value_type& cell);
  void remove_all(ObjectChanges& object, LazyFree& garbage);
  // Takes out the first cell. Requires that the object has one. For a generation that is on disk.
  // In this order the popped elements of a list leave from its ends, where no others have to move.
  Cells::value_type& take(ObjectChanges& object);
  // For a caller that takes the objects out one by one.
  void prefetch_first_objects() const;
  // Adds to the memory of dirty cells. Negative numbers wrap around.
  void account(ObjectChanges& object, std::size_t bytes) {
    object.bytes += bytes;
    bytes_ += bytes;
  }
  [[nodiscard]] bool has(const TableCell& cell) const { return cell.mark == mark_; }

  // -- packed objects --
  void take_in(PackedObject& packed);
  void let_go(PackedObject& packed);
  void note_existence(PackedObject& packed, Presence existed);
  // The strings of a database whose `existed` is unknown.
  [[nodiscard]] std::vector<PackedObject*> blind_writes(std::uint8_t db);
  [[nodiscard]] PackedObjects& packed() { return packed_; }
  [[nodiscard]] const PackedObjects& packed() const { return packed_; }
  [[nodiscard]] std::size_t packed_count() const { return packed_count_; }
  [[nodiscard]] std::size_t packed_bytes() const { return packed_bytes_; }

  [[nodiscard]] std::uint8_t mark() const { return mark_; }
  // The memory of packed objects and dirty cells, and of the lists of them.
  [[nodiscard]] std::size_t bytes() const { return bytes_ + packed_bytes_ + list_bytes(); }
  [[nodiscard]] std::size_t list_bytes() const {
    constexpr std::size_t pointer = 12;  // with its share of free room
    return objects_.size() * object_bytes + cells_ * pointer;
  }
  [[nodiscard]] bool empty() const { return objects_.empty() && packed_.empty(); }
  [[nodiscard]] const Objects& objects() const { return objects_; }
  [[nodiscard]] Objects& objects() { return objects_; }
  [[nodiscard]] std::map<std::uint8_t, KeyChange>& keys() { return keys_; }
  [[nodiscard]] const std::map<std::uint8_t, KeyChange>& keys() const { return keys_; }
  void note_existence(ObjectChanges& object, Presence existed, Presence exists);

 private:
  static constexpr std::size_t object_bytes = sizeof(ObjectChanges) + 24;

  void clear();

  std::uint8_t mark_;
  Objects objects_;
  PackedObjects packed_;
  std::map<std::uint8_t, KeyChange> keys_;
  std::size_t cells_ = 0;  // number of dirty cells
  std::size_t bytes_ = 0;  // their memory
  std::size_t packed_count_ = 0;
  std::size_t packed_bytes_ = 0;
};

// The dirty cells of one object in the order of their names, as a checkpoint reads them. Valid as
// long as the generation.
class SortedCells {
 public:
  SortedCells() = default;
  explicit SortedCells(const ObjectChanges& object);
  explicit SortedCells(const Cells& cells);

  class const_iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = Cells::value_type;
    using difference_type = std::ptrdiff_t;
    using reference = const value_type&;
    using pointer = const value_type*;

    const_iterator() = default;
    const_iterator(const value_type* const* at, const value_type* const* end)
        : at_(at), end_(end) {}
    [[nodiscard]] reference operator*() const { return **at_; }
    [[nodiscard]] pointer operator->() const { return *at_; }
    // Neighbours in this order lie anywhere in memory, so the iterator prefetches what comes later.
    const_iterator& operator++() {
      if (end_ - ++at_ > cells_ahead) {
        prefetch_object(at_[cells_ahead]);
        Cells::prefetch_texts(*at_[cells_ahead / 2]);
      }
      return *this;
    }
    const_iterator operator++(int) {
      const const_iterator before = *this;
      ++*this;
      return before;
    }
    friend bool operator==(const const_iterator& a, const const_iterator& b) {
      return a.at_ == b.at_;
    }

   private:
    const value_type* const* at_ = nullptr;
    const value_type* const* end_ = nullptr;
  };

  [[nodiscard]] const_iterator begin() const {
    return {cells_.data(), cells_.data() + cells_.size()};
  }
  [[nodiscard]] const_iterator end() const {
    return {cells_.data() + cells_.size(), cells_.data() + cells_.size()};
  }
  [[nodiscard]] const_iterator lower_bound(const CellName& name) const;
  [[nodiscard]] const TableCell* find(const CellName& name) const;
  [[nodiscard]] bool contains(const CellName& name) const { return find(name) != nullptr; }

 private:
  static constexpr std::ptrdiff_t cells_ahead = 8;  // that are prefetched

  std::vector<const Cells::value_type*> cells_;
};

// The change of the item counts by the dirty cells of one object. `base` reads a cell as it was
// before them, where nobody has noted whether it had a value.
using ReadBase = std::function<StoreResult<CellValue>(const CellName&)>;
[[nodiscard]] StoreResult<Counts> change_of(const SortedCells& cells, const ReadBase& base);

// The memory of a cell: its slot, its name, the cell itself and its data on the heap.
[[nodiscard]] inline std::size_t cell_size(const CellName& name, const CellDelta& delta) {
  constexpr std::size_t slot = 17;  // a slot of a page, with its share of free slots
  return sizeof(Cells::value_type) + slot + allocated(name.heap_bytes()) + heap_size(delta);
}
// True if the cell alone makes its object exist, whatever the cell on disk contains.
[[nodiscard]] inline bool is_visible(const CellName& name, const CellDelta& cell) {
  return is_value(name.kind()) && presence_of(cell) == Presence::present;
}
// `unknown` if only the disk can tell.
[[nodiscard]] inline Presence exists_now(const ObjectEntry& entry) {
  return entry.shown > 0  ? Presence::present
         : entry.complete ? Presence::absent
                          : Presence::unknown;
}
// True if `entry.counts` lacks the change of some dirty cell.
[[nodiscard]] inline bool has_uncounted(const ObjectEntry& entry) {
  const auto [one, other] = entry.changes;
  return (one != nullptr && one->has_uncounted()) || (other != nullptr && other->has_uncounted());
}

// The changes that a checkpoint writes. The main thread and the job both read them until the job
// ends.
class FrozenMemTable {
 public:
  FrozenMemTable(std::uint64_t log_position, Generation dirty)
      : position(log_position), changes(std::move(dirty)) {}

  std::uint64_t position = 0;  // of the log
  Generation changes;
  // Active at the freeze; this checkpoint deletes their rows and the tombstones.
  RangeTombstones tombstones;
};

}  // namespace starling::replica
