// A small object with all its cells in one piece of memory.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/allocated.h"
#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/varint.h"
#include "server/replica/base/packed_list.h"
#include "server/replica/memtable/counts.h"

namespace starling::replica {

// The common base of the two forms in which memory has an object: `PackedObject` and `ObjectEntry`
// (object_table.h).
struct EntryHeader {
  EntryHeader(bool as_rows, bool is_string) : packed(as_rows), packed_string(is_string) {}
  const bool packed : 1;
  const bool packed_string : 1;
  // For `PackedObject`, which has no other bits left. They do not change while a checkpoint runs
  // that writes the object.
  bool has_deadline_note : 1 = false;  // see `stored_deadline`
  // This collection is read and written without being unpacked (`PackedWriter`).
  bool is_plain : 1 = false;
  // An element of this plain collection has come or gone, so its stored counts are out of date.
  bool has_new_counts : 1 = false;
  bool is_compressed : 1 = false;  // the rows are a result of `compress_block`
};

// The cells that a string may have: at most one of each kind, in this order.
inline constexpr std::array string_kinds{CellKind::deadline, CellKind::string_register,
                                         CellKind::string_totals};
// The bit of this kind in a set of string cells; 0 for a kind that strings do not have.
[[nodiscard]] constexpr std::uint8_t string_row(CellKind kind) {
  return kind == CellKind::deadline          ? 1
         : kind == CellKind::string_register ? 2
         : kind == CellKind::string_totals   ? 4
                                             : 0;
}

inline constexpr std::uint8_t all_string_rows = 7;
// In `PackedObject::stored_rows` of a collection: any rows beside its deadline.
inline constexpr std::uint8_t collection_rows = 2;
// The encoded cells of a string in the order of `string_kinds`. An empty view means that the cell
// does not exist.
using StringCells = std::array<std::string_view, string_kinds.size()>;
// The index of a kind in `string_kinds`. Requires a kind that strings have.
[[nodiscard]] constexpr std::size_t index_of(CellKind kind) {
  return kind == CellKind::deadline ? 0 : kind == CellKind::string_register ? 1 : 2;
}

// Decodes a cell that this process has encoded, so a failure is a bug.
[[nodiscard]] CellValue unpack_cell(CellKind kind, std::string_view cell,
                                    const OriginTable& origins);

// True if a plain collection may have a cell of this name.
[[nodiscard]] bool is_plain_cell(const CellName& name);

// The key of an object and its cells, encoded as on disk. That takes a fifth of the memory of
// separate cells, so nearly all of a large database lies in memory like this (decision 0046). A
// clean packed object can be dropped at any time, because the state database has the same rows.
// Strings and plain collections also stay packed when they are written. Such an object belongs to a
// `Generation` until a checkpoint has written it. There may be millions of these objects, so each
// byte counts: hence the bit fields. The main thread changes some fields while a checkpoint reads
// the others, so the two groups lie in different bytes.
class PackedObject : public PackedLinks, public EntryHeader {
 public:
  struct Delete {
    void operator()(PackedObject* packed) const;
  };
  using Ptr = std::unique_ptr<PackedObject, Delete>;

  // The change of a row in the generation of its object. It means nothing in a clean object.
  enum class Change : std::uint8_t {
    none,
    written,  // or removed
    added,    // no older version of the row is anywhere
  };
  // A collection has its rows in the order of their names:
  //   kind u8 | varint(4 * size of the subkey + change) | subkey | bytes(cell)
  struct Row {
    CellKind kind;
    std::string_view subkey;
    std::string_view cell;  // as written by encode_stored; empty: the cell was removed
    Change change = Change::none;
  };
  static void put_row(std::string& rows, const Row& row);
  [[nodiscard, gnu::always_inline]] static Row read_row(ByteReader& in) {
    const auto kind = static_cast<CellKind>(in.u8());
    const std::uint64_t head = in.varint();
    const std::string_view subkey = in.take(head / 4);
    return {kind, subkey, in.bytes(), static_cast<Change>(head % 4)};
  }
  // For all rows of one object together.
  static constexpr std::size_t most_row_bytes = (1u << 14) - 1;

  // The first makes a string, the second an object of any other type.
  static Ptr make(const ObjectKey& key, const StringCells& cells,
                  std::optional<std::int64_t> stored_deadline = std::nullopt);
  static Ptr make(const ObjectKey& key, std::string_view rows,
                  std::optional<std::int64_t> stored_deadline = std::nullopt);
  // For a collection that is not read in place. The names, dots and clocks of its rows are much
  // alike. The rows stay as they are if compression saves less than a quarter.
  static Ptr compress(const ObjectKey& key, std::string_view rows);
  // Requires that the object is clean.
  [[nodiscard]] Ptr clean_copy() const;
  // For `for_each`; the copy has no key. Requires `is_read_in_place`.
  [[nodiscard]] Ptr copy_of_rows() const;
  PackedObject(const PackedObject&) = delete;
  PackedObject& operator=(const PackedObject&) = delete;
  PackedObject(PackedObject&&) = delete;
  PackedObject& operator=(PackedObject&&) = delete;

  void unlink() { leave_list(*this); }

  [[nodiscard]] std::uint8_t db() const { return db_; }
  [[nodiscard]] std::string_view key() const { return {data(), key_size_}; }
  [[nodiscard]] ObjectKey object() const { return {db_, key()}; }
  [[nodiscard]] bool is(const ObjectKey& object) const {
    return db_ == object.db && key() == object.key.view();
  }
  // Visits the cells that exist.
  void for_each(const std::function<void(const Row&)>& visit) const;
  // An encoded cell; empty if there is none. Requires `is_read_in_place`.
  [[nodiscard]] std::string_view cell(const CellName& name) const;
  // For `read_row`, if the object `is_plain`.
  [[nodiscard]] std::string_view rows() const { return {data() + rows_at(), rows_size_}; }
  [[nodiscard]] bool is_read_in_place() const { return packed_string || is_plain; }
  // These three require `is_read_in_place`.
  [[nodiscard]] bool has_increments() const;
  [[nodiscard]] std::string_view deadline_cell() const;
  [[nodiscard]] Counts counts() const;
  // Overwrites the rows of a collection in place. Returns false if the new rows need another
  // allocation size.
  [[nodiscard]] bool rewrite(std::string_view rows);
  [[nodiscard]] std::size_t bytes() const {
    constexpr std::size_t slot = 20;  // a slot of the object table, with its share of free slots
    return allocated(sizeof(PackedObject) + rows_at() + rows_size_) + slot;
  }

  // -- strings, also those of which only a deadline or a tombstone is left --
  [[nodiscard]] bool is_string() const { return packed_string; }
  [[nodiscard]] StringCells cells() const;
  [[nodiscard]] std::string_view cell(CellKind kind) const;
  // The cells that the string has, as bits of `string_row`.
  [[nodiscard]] std::uint8_t string_rows() const { return string_rows_; }
  // Overwrites the cells in place. Returns false if the new cells need another allocation size.
  [[nodiscard]] bool rewrite(const StringCells& cells);
  // Overwrites one of `cells()` with as many other bytes.
  void overwrite(std::string_view cell, std::string_view bytes) {
    bytes.copy(rows_begin() + (cell.data() - rows().data()), cell.size());
  }

  // -- objects written since the last checkpoint --
  // Visits the rows that the checkpoint has to write or delete, in the order of their names.
  template <typename Visit>
  void for_each_dirty(const Visit& visit) const;
  // The deadline of the key before this generation, as by `index_time`; nullopt if only the disk
  // knows it. An object that had one has a note of 8 bytes between its key and its rows.
  [[nodiscard]] std::optional<std::int64_t> stored_deadline() const;
  void forget_stored_deadline();
  std::uint8_t mark : 6 = 0;  // of the `Generation` that it belongs to; 0: clean
  bool replaced : 1 = false;  // overwritten while frozen: only the checkpoint still reads it
  bool used : 1 = false;      // since the last pass of eviction

 private:
  std::uint8_t db_;  // separates the fields that change from those that a checkpoint reads

 public:
  // The key before this generation. Unknown after a blind write, until somebody reads the disk.
  Presence existed : 2 = Presence::absent;
  // The rows that the disk may have before this generation, as bits of `string_row` or
  // `collection_rows`.
  std::uint8_t stored_rows : 3 = 0;

 private:
  std::uint8_t string_rows_ : 3 = 0;
  std::uint32_t key_size_ : 17;
  std::uint32_t rows_size_ : 14;

 public:
  bool is_visible : 1 = true;  // the object has a value, not only attributes such as a deadline

 private:
  PackedObject(const ObjectKey& key, std::size_t rows_size, bool is_string);
  ~PackedObject() { unlink(); }
  // The caller writes the rows.
  [[nodiscard]] static Ptr allocate(const ObjectKey& key, std::size_t rows_size, bool is_string,
                                    std::optional<std::int64_t> stored_deadline);
  [[nodiscard]] bool has_room_for(std::size_t rows_size) const;
  [[nodiscard]] const char* data() const { return reinterpret_cast<const char*>(this + 1); }
  [[nodiscard]] std::size_t rows_at() const {
    return key_size_ + (has_deadline_note ? sizeof(std::int64_t) : 0);
  }
  [[nodiscard]] char* rows_begin() { return reinterpret_cast<char*>(this + 1) + rows_at(); }
  void put_deadline_note(std::int64_t unix_ms);
};
static_assert(sizeof(PackedObject) == 20);

// A string does not mark its rows, because it has few: all of them are written.
template <typename Visit>
void PackedObject::for_each_dirty(const Visit& visit) const {
  if (is_string()) {
    for (const CellKind kind : string_kinds) {
      if (((string_rows_ | stored_rows) & string_row(kind)) != 0) {
        visit(Row{kind, {}, cell(kind), Change::written});
      }
    }
    return;
  }
  for (ByteReader in(rows()); !in.at_end();) {
    if (const Row row = read_row(in); row.change != Change::none) {
      visit(row);
    }
  }
}

}  // namespace starling::replica
