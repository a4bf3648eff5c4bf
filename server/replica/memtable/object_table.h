// Finds everything that memory has of one object with one lookup.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/intrusive/list_hook.hpp>

#include "crdt/cell_key.h"
#include "server/replica/base/packed_pointer.h"
#include "server/replica/memtable/cells.h"
#include "server/replica/memtable/counts.h"
#include "server/replica/memtable/packed_object.h"

namespace starling::replica {

class ObjectChanges;  // generation.h

// Bounds of the visible part of a list or a stream: no visible element lies before `first` or
// behind `last`. Removed elements stay outside these bounds until the next checkpoint, so that
// reads need not skip them each time.
struct ListBounds {
  CellKind kind = CellKind::list_element;
  std::string first;
  std::optional<std::string> last;
  // From this position on, memory has a cell for every visible entry of the stream. So readers of
  // its tail need no iterator of the state database.
  std::optional<std::string> tail;

  void include(std::string_view position) {
    if (position < first) {
      first = position;
    }
    if (last && *last < position) {
      last = position;
    }
  }
};

// The state of a large object on its way into memory (`Warmups`).
struct Warmup {
  std::size_t lookups = 0;  // of single cells on disk, before it began
  bool has_begun = false;
  // Memory has all cells up to this one, and none of them is partial.
  std::optional<CellName> last;
  Counts counts;  // of these cells
};

// Everything that memory has of one object: its cells, clean and dirty ones, and facts about them.
// An entry never moves in memory while it is in use. Entries without dirty cells are in
// `CleanEntries`.
struct ObjectEntry
    : EntryHeader,
      boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
  ObjectEntry(ObjectKey its_key, std::uint64_t its_place)
      : EntryHeader(false, false), key(std::move(its_key)), key_hash(its_place) {}

  const ObjectKey key;
  const std::uint64_t key_hash;  // hash_key(key)
  Cells cells;
  // The changes since the last freeze, and those that the last checkpoint writes or has written.
  std::array<ObjectChanges*, 2> changes{};

  // The memtable has tried to load the object. It is not complete if it is too large for that.
  bool loaded = false;
  // Every cell that exists is in `cells`.
  bool complete = false;
  // Every register that exists is in `cells`: a delete of the whole object has covered all others.
  // Counter totals may be on disk only.
  bool registers_complete = false;
  bool used = false;        // since the last pass of eviction
  std::uint32_t shown = 0;  // the number of visible cells, without attributes such as a deadline
  std::size_t bytes = 0;    // memory of the cells; those of packed pages count as unpacked
  std::uint32_t added = 0;  // cells that writes have made since pages were last packed
  // These four belong to `CleanEntries`.
  std::uint8_t use_round = 0;
  std::uint8_t queue_round = 0;
  std::uint8_t extra_waits = 0;
  bool is_idle = false;
  std::optional<Counts> counts;      // of the whole object; nullopt until a command needs them
  std::unique_ptr<ListBounds> list;  // of one kind of elements; null until a command needs them
  std::unique_ptr<Warmup> warmup;    // null until the first lookup on disk

  [[nodiscard]] bool is_warm(const CellName& name) const {
    return warmup != nullptr && warmup->last && name <= *warmup->last;
  }
  // Call this before cells with data leave memory.
  void become_incomplete() {
    complete = registers_complete = false;
    warmup.reset();
  }
  [[nodiscard]] ListBounds* bounds(CellKind kind) const {
    return list != nullptr && list->kind == kind ? list.get() : nullptr;
  }
  // True if `cells` has all visible entries of the stream from this one on.
  [[nodiscard]] bool has_tail_from(const CellName& name) const {
    const ListBounds* const known = bounds(name.kind());
    return known != nullptr && known->tail && *known->tail <= name.subkey();
  }
  [[nodiscard]] bool has_changes() const { return changes[0] != nullptr || changes[1] != nullptr; }
  // True if a cell that is not in `cells` does not exist. Then no cell of this kind is partial.
  [[nodiscard]] bool has_all(CellKind kind) const {
    return complete || (registers_complete && !is_totals(kind));
  }
};
static_assert(sizeof(ObjectEntry) <= 256, "the next size of the allocator is 320");

// Finds all objects in memory by key, as `ObjectEntry` or `PackedObject`, and lists them in the
// order of the state database. Extendible hashing (Fagin et al., TODS 1979) over small tables with
// linear probing: an insertion moves at most some thousand pointers. The leading bits of a key hash
// choose the shard, the next ones the slot. Runs on: main thread.
class ObjectTable {
 public:
  ObjectTable() : shards_(1), directory_{&shards_.front()} {}
  ObjectTable(const ObjectTable&) = delete;
  ObjectTable& operator=(const ObjectTable&) = delete;
  ObjectTable(ObjectTable&&) = delete;
  ObjectTable& operator=(ObjectTable&&) = delete;
  ~ObjectTable();

  // At most one of the two is set.
  struct Found {
    ObjectEntry* entry = nullptr;
    PackedObject* packed = nullptr;
  };
  [[nodiscard]] Found find(const ObjectKey& key, std::uint64_t key_hash) const;
  // Requires that the table does not have the key.
  ObjectEntry& add(const ObjectKey& key, std::uint64_t key_hash);
  PackedObject& add(PackedObject::Ptr packed, std::uint64_t key_hash);
  // Gives the shard of this key hash the size that it has in a table of so many objects. Objects
  // that come in the order of their hashes would otherwise crowd one end of it.
  void reserve_at(std::uint64_t key_hash, std::size_t objects);
  void erase(ObjectEntry& entry);
  // Removes the object from the table and returns it.
  [[nodiscard]] PackedObject::Ptr take(PackedObject& packed);
  // Replaces the form in which the table has an object; the key stays the same. A replaced
  // `ObjectEntry` is deleted. A replaced `PackedObject` belongs to the caller, because a checkpoint
  // may still read it.
  PackedObject& replace(ObjectEntry& entry, PackedObject::Ptr packed);
  PackedObject& replace(PackedObject& old, PackedObject::Ptr packed, std::uint64_t key_hash);
  ObjectEntry& replace(PackedObject& packed);
  // Prefetches the memory that `find` will read.
  void prefetch(std::uint64_t key_hash) const;
  // The first object with this key hash, or null.
  [[nodiscard]] const EntryHeader* at(std::uint64_t key_hash) const;
  class Slot {
   public:
    Slot() = default;
    Slot(std::uint64_t key_hash, EntryHeader& header) : key_hash_(key_hash), header_(&header) {}

    [[nodiscard]] bool is_free() const { return header() == nullptr; }
    [[nodiscard]] std::uint64_t key_hash() const { return key_hash_; }
    // Owned by the table. Null if the slot is free.
    [[nodiscard]] EntryHeader* header() const { return header_.get(); }

   private:
    UInt48 key_hash_;
    PackedPointer<EntryHeader> header_;
  };
  static_assert(sizeof(Slot) == 12);
  // Lists the next objects from a key hash on, by key hash. Returns the key hash where the next
  // part of the list begins.
  std::uint64_t list(std::uint64_t from, std::vector<Slot>& objects) const;
  [[nodiscard]] std::size_t size() const { return size_; }
  static constexpr std::size_t bytes_each = sizeof(ObjectEntry) + 40;  // without the key
  // The memory of all `ObjectEntry`s. A `PackedObject` counts its own memory.
  [[nodiscard]] std::size_t bytes() const { return (size_ - packed_) * bytes_each + key_bytes_; }

 private:
  struct Shard {
    std::vector<Slot> slots;
    std::size_t used = 0;
    unsigned depth = 0;  // so many leading bits are the same in all its key hashes
  };
  static constexpr std::size_t most_in_shard = 2048;

  [[nodiscard]] Shard& shard_of(std::uint64_t key_hash) const {
    return *directory_[key_hash >> (key_hash_bits - depth_)];
  }
  [[nodiscard]] static std::size_t home(const Shard& shard, std::uint64_t key_hash);
  [[nodiscard]] static std::size_t next(const Shard& shard, std::size_t slot);
  [[nodiscard]] static std::size_t index_of(const Shard& shard, const EntryHeader& header,
                                            std::uint64_t key_hash);
  void replace(const EntryHeader& old, EntryHeader& header, std::uint64_t key_hash);
  void erase(Shard& shard, std::size_t hole);
  void insert(EntryHeader& header, std::uint64_t key_hash);
  static std::size_t put(Shard& shard, Slot slot);
  static void resize(Shard& shard, std::size_t slots);
  static void make_room(Shard& shard);  // for one more slot
  void split(std::uint64_t key_hash);   // the shard of this key hash

  std::deque<Shard> shards_;
  std::vector<Shard*> directory_;  // by the first `depth_` bits of a key hash
  unsigned depth_ = 0;
  std::size_t size_ = 0;
  std::size_t packed_ = 0;     // the number of packed objects
  std::size_t key_bytes_ = 0;  // heap memory of the keys of all `ObjectEntry`s
};

}  // namespace starling::replica
