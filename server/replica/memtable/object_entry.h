// Everything that memory has of one object.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <string_view>

#include "crdt/allocated.h"
#include "crdt/cell_key.h"
#include "crdt/varint.h"
#include "server/replica/base/packed_pointer.h"
#include "server/replica/memtable/cells/cells.h"
#include "server/replica/memtable/stored/stored_object.h"

namespace starling::replica {

struct ObjectChanges;  // generation.h

// A shape in six bytes. An index time before 1970 or after the year 4000 becomes unknown.
class PackedShape {
 public:
  PackedShape() = default;
  explicit PackedShape(UInt48 bits) : bits_(bits) {}
  explicit PackedShape(StoredShape shape) {
    const std::int64_t ms = shape.index_ms;
    const std::int64_t time = ms == never_expires ? never : ms > 0 && ms < never ? ms : 0;
    bits_ = UInt48(static_cast<std::uint64_t>(time) << 2 | static_cast<std::uint64_t>(shape.form));
  }

  [[nodiscard]] UInt48 bits() const { return bits_; }
  [[nodiscard]] StoredShape get() const {
    const auto form = static_cast<StoredShape::Form>(bits_ & 3);
    const auto time = static_cast<std::int64_t>(bits_ >> 2);
    return time == 0 ? StoredShape{form} : StoredShape{form, time == never ? never_expires : time};
  }

 private:
  static constexpr std::int64_t never = (std::int64_t{1} << 46) - 1;

  UInt48 bits_;
};

// The key follows in the same allocation. There may be millions of entries, so each byte counts. An
// entry never moves. Runs on: main thread; a checkpoint reads the key.
class ObjectEntry {
 public:
  struct Delete {
    void operator()(ObjectEntry* entry) const {
      entry->cells.destroy();
      ::operator delete(entry);
    }
  };
  using Ptr = std::unique_ptr<ObjectEntry, Delete>;

  [[nodiscard]] static Ptr make(const ObjectKey& object) {
    const std::string_view key = object.key;
    Ptr made(::new (::operator new(size_with(key))) ObjectEntry(object.db));
    key.copy(write_varint(reinterpret_cast<char*>(made.get() + 1), key.size()), key.size());
    return made;
  }
  ObjectEntry(const ObjectEntry&) = delete;
  ObjectEntry& operator=(const ObjectEntry&) = delete;

  [[nodiscard]] std::uint8_t db() const { return db_; }
  [[nodiscard]] std::string_view key() const {
    return read_bytes(reinterpret_cast<const char*>(this + 1));
  }
  [[nodiscard]] ObjectKey object() const { return {db_, key()}; }
  [[nodiscard]] bool is(const ObjectKey& object) const {
    return db_ == object.db && key() == object.key.view();
  }
  [[nodiscard]] std::size_t bytes() const { return allocated(size_with(key())); }  // without cells

  // With `marks`, an entry points to its newest changes, which have its shape.
  [[nodiscard]] ObjectChanges& changes() const {
    return *std::bit_cast<ObjectChanges*>(std::uint64_t{link_});
  }
  void set_changes(ObjectChanges& changes) {
    link_ = UInt48(std::bit_cast<std::uint64_t>(&changes));
  }
  // Without `marks`, it has the shape itself.
  [[nodiscard]] PackedShape shape() const { return PackedShape(link_); }
  void set_shape(StoredShape shape) { link_ = PackedShape(shape).bits(); }

  Cells cells;

 private:
  UInt48 link_;

 public:
  Marks marks : 2 = 0;         // the generations that list the object
  bool has_copy : 1 = false;   // `cells` are no longer those of the running checkpoint
  bool is_loaded : 1 = false;  // `Loader::load` has read it, or has found it too large
  bool is_used : 1 = false;    // since the last pass of eviction

 private:
  explicit ObjectEntry(std::uint8_t db) : db_(db) {}
  [[nodiscard]] static std::size_t size_with(std::string_view key) {
    return sizeof(ObjectEntry) + varint_size(key.size()) + key.size();
  }

  std::uint8_t db_;
};
static_assert(sizeof(ObjectEntry) == 14);

}  // namespace starling::replica
