// Finds everything that memory has of one object with one lookup.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "crdt/cell_key.h"
#include "server/replica/base/packed_pointer.h"
#include "server/replica/memtable/object_entry.h"

namespace starling::replica {

// Finds all objects in memory by key, and lists them in the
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

  // Null if memory has nothing of the object. A command asks for its key several times in a row,
  // and only the first time searches.
  [[nodiscard]] ObjectEntry* find(const ObjectKey& key) const {
    return last_.key == key ? last_.entry : search(key);
  }
  // hash_key(key)
  [[nodiscard]] std::uint64_t hash_of(const ObjectKey& key) const {
    return last_.key == key ? last_.key_hash : hash_key(key);
  }
  // Requires that the table does not have the key.
  ObjectEntry& add(const ObjectKey& key);
  // Gives the shard of this key hash the size that it has in a table of so many objects. Objects
  // that come in the order of their hashes would otherwise crowd one end of it.
  void reserve_at(std::uint64_t key_hash, std::size_t objects);
  void erase(ObjectEntry& entry);
  // Prefetches the memory that `find` will read.
  void prefetch(std::uint64_t key_hash) const;
  // The first object with this key hash, or null.
  [[nodiscard]] ObjectEntry* at(std::uint64_t key_hash) const;
  class Slot {
   public:
    Slot() = default;
    Slot(std::uint64_t key_hash, ObjectEntry& entry) : key_hash_(key_hash), entry_(&entry) {}

    [[nodiscard]] bool is_free() const { return entry() == nullptr; }
    [[nodiscard]] std::uint64_t key_hash() const { return key_hash_; }
    // Owned by the table. Null if the slot is free.
    [[nodiscard]] ObjectEntry* entry() const { return entry_.get(); }

   private:
    UInt48 key_hash_;
    PackedPointer<ObjectEntry> entry_;
  };
  static_assert(sizeof(Slot) == 12);
  // Lists the next objects from a key hash on, by key hash. Returns the key hash where the next
  // part of the list begins.
  std::uint64_t list(std::uint64_t from, std::vector<Slot>& objects) const;
  [[nodiscard]] std::size_t size() const { return size_; }
  // The memory of the entries, without their cells.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] static std::size_t bytes_of(const ObjectEntry& entry) {
    return entry.bytes() + sizeof(Slot) * 5 / 3;  // with its share of free slots
  }

  // Goes round all slots. It stays valid, but may miss an entry that a change of the table moves.
  struct Hand {
    std::size_t shard = 0;
    std::size_t slot = 0;
  };
  // Moves the hand over free slots. Returns null, and the hand to its start, at the end of a round.
  [[nodiscard]] ObjectEntry* seek(Hand& hand) const;
  // The entry in a random slot; null if that is free. Each entry is equally likely.
  [[nodiscard]] const ObjectEntry* draw(std::uint64_t random) const;

 private:
  struct Shard {
    std::vector<Slot> slots;
    std::size_t used = 0;
    unsigned depth = 0;  // so many leading bits are the same in all its key hashes
  };
  static constexpr std::size_t max_in_shard = 2048;

  [[nodiscard]] Shard& shard_of(std::uint64_t key_hash) const {
    return *directory_[key_hash >> (key_hash_bits - depth_)];
  }
  [[nodiscard]] static std::size_t home(const Shard& shard, std::uint64_t key_hash);
  [[nodiscard]] static std::size_t next(const Shard& shard, std::size_t slot);
  [[nodiscard]] ObjectEntry* search(const ObjectKey& key) const;
  void erase(Shard& shard, std::size_t hole);
  void insert(ObjectEntry& entry, std::uint64_t key_hash);
  static std::size_t put(Shard& shard, Slot slot);
  void resize(Shard& shard, std::size_t slots);
  void make_room(Shard& shard);        // for one more slot
  void split(std::uint64_t key_hash);  // the shard of this key hash

  std::deque<Shard> shards_;
  std::vector<Shard*> directory_;  // by the first `depth_` bits of a key hash
  unsigned depth_ = 0;
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
  std::size_t max_slots_ = 1;  // no shard has more
  struct Lookup {
    ObjectKey key;
    std::uint64_t key_hash = hash_key(key);
    ObjectEntry* entry = nullptr;
  };
  mutable Lookup last_;
};

}  // namespace starling::replica
