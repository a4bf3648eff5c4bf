// The key of a cell. There is one row per element, field or register (R3.7).
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "crdt/short_string.h"

namespace starling {

// The kind of a cell. It is part of the stored key: never change a number.
enum class CellKind : std::uint8_t {
  header = 0x08,             // class D, subkey = object type; payload HLC = creation time
  deadline = 0x09,           // class D, when the key expires; the latest live sibling applies
  field_deadline = 0x0A,     // class D, subkey = field of the hash; like `deadline`
  rw_removal = 0x0B,         // class D, subkey = element; tombstones that mask its `rw_element`
  dw_disable = 0x0C,         // class D, tombstones that mask `dw_flag`
  string_register = 0x10,    // class D, the base of a string or counter
  string_totals = 0x11,      // class L, its increments
  hyperloglog_root = 0x18,   // class D, all siblings are read: hyperloglog.h
  hyperloglog_chunk = 0x19,  // class D, subkey = number of the chunk, one byte
  bitmap_root = 0x1A,        // class D, all siblings are read: bitmap.h
  bitmap_chunk = 0x1B,       // class D, subkey = number of the chunk, value of its bits
  json_root = 0x1C,          // class D, the outermost value of a document: json/cells.h
  json_node = 0x1D,          // class D, all its other cells; they do not make the key exist
  mv_register = 0x20,        // class D, all live siblings are read
  flag = 0x28,               // class D, on iff live
  dw_flag = 0x29,            // class D, the enables of a disable-wins flag
  set_element = 0x30,        // class D, subkey = element, no payload
  rw_element = 0x31,         // class D, subkey = element of a remove-wins set; its adds
  hash_field = 0x38,         // class D, subkey = field
  hash_totals = 0x39,        // class L, subkey = field
  scored_member = 0x40,      // class D, subkey = member of a sorted set; payload = score
  scored_totals = 0x41,      // class L, subkey = member; the increments of ZINCRBY
  list_element = 0x48,       // class D, subkey = position (list.h); payload = element
  stream_state = 0x50,       // class D, the last ID of a stream (stream.h); all siblings are read
  stream_entry = 0x58,       // class D, subkey = ID; payload = fields; all siblings are read
};

// The type of an object. Concurrent writes may leave objects of two types under one
// key. If both were created at the same HLC, the greater type is visible.
enum class ObjectType : std::uint8_t {
  none = 0,
  string = 1,
  hash = 2,
  set = 3,
  flag = 4,
  mv_register = 5,
  sorted_set = 6,
  list = 7,
  hyperloglog = 8,
  stream = 9,
  bitmap = 10,
  rw_set = 12,   // a remove-wins set. 11 is left out, because RecordKind uses it
  dw_flag = 13,  // a disable-wins flag
  json = 14,
};
inline constexpr std::size_t object_type_limit = 15;  // above the number of every type
// True for the types that only nodes of feature level 6 know (R6.2).
[[nodiscard]] constexpr bool needs_level_6(ObjectType type) { return type >= ObjectType::rw_set; }
// A bitmap is a form of a string, and clients see it as one.
[[nodiscard]] constexpr ObjectType client_type(ObjectType type) {
  return type == ObjectType::bitmap ? ObjectType::string : type;
}

[[nodiscard]] bool is_known_kind(std::uint8_t kind);
// True for the expiry time of a key or of a hash field.
[[nodiscard]] constexpr bool is_deadline(CellKind kind) {
  return kind == CellKind::deadline || kind == CellKind::field_deadline;
}
// True for the tombstones of a remove-wins set or a disable-wins flag.
[[nodiscard]] constexpr bool is_removal(CellKind kind) {
  return kind == CellKind::rw_removal || kind == CellKind::dw_disable;
}
// The kind of the cell that such a tombstone masks. Both have the same subkey.
[[nodiscard]] constexpr CellKind masked_kind(CellKind removal) {
  return removal == CellKind::rw_removal ? CellKind::rw_element : CellKind::dw_flag;
}
// True for the cells of collections: one per element, field, member or entry. These kinds come
// last.
[[nodiscard]] constexpr bool is_element(CellKind kind) { return kind >= CellKind::set_element; }
// True for the chunks of a HyperLogLog or a bitmap; false for their roots.
[[nodiscard]] constexpr bool is_chunk(CellKind kind) {
  return kind == CellKind::hyperloglog_chunk || kind == CellKind::bitmap_chunk;
}
[[nodiscard]] constexpr bool is_json(CellKind kind) {
  return kind == CellKind::json_root || kind == CellKind::json_node;
}
// True for lists and streams, whose cells are sorted by their subkey alone.
[[nodiscard]] constexpr bool is_sequence(CellKind kind) { return kind >= CellKind::list_element; }
// True if the rows of this kind are sorted by the hash of their subkey.
[[nodiscard]] constexpr bool has_place(CellKind kind) {
  return is_element(kind) && !is_sequence(kind);
}
// Class L (per-origin totals); all other kinds are class D (dotted cells).
[[nodiscard]] constexpr bool is_totals(CellKind kind) {
  return kind == CellKind::string_totals || kind == CellKind::hash_totals ||
         kind == CellKind::scored_totals;
}
// True if the siblings of this kind carry bytes and an HLC. Siblings of other kinds are only dots.
[[nodiscard]] constexpr bool has_payload(CellKind kind) {
  return !is_totals(kind) && kind != CellKind::flag && kind != CellKind::set_element &&
         kind != CellKind::dw_flag && kind != CellKind::rw_element && !is_removal(kind);
}
[[nodiscard]] ObjectType object_type(CellKind kind);  // none for headers and deadlines
// The kind of the element cells of a collection. nullopt for types with only a few cells.
[[nodiscard]] constexpr std::optional<CellKind> kind_of_elements(ObjectType type) {
  switch (type) {
    case ObjectType::set:
      return CellKind::set_element;
    case ObjectType::rw_set:
      return CellKind::rw_element;
    case ObjectType::hash:
      return CellKind::hash_field;
    case ObjectType::sorted_set:
      return CellKind::scored_member;
    case ObjectType::list:
      return CellKind::list_element;
    case ObjectType::stream:
      return CellKind::stream_entry;
    default:
      return std::nullopt;
  }
}
[[nodiscard]] std::string_view type_name(ObjectType type);

// A user key in its database.
struct ObjectKey {
  std::uint8_t db = 0;
  KeyText key;  // up to max_key_size
  friend auto operator<=>(const ObjectKey&, const ObjectKey&) = default;
  [[gnu::always_inline]] friend bool operator==(const ObjectKey& a, const ObjectKey& b) {
    return a.db == b.db && a.key == b.key;
  }
};

// The elements of an object are sorted by this hash of their name. So a cursor into a collection
// needs no memory on the server, and a random hash selects a fair random element (decision 0005).
[[nodiscard]] std::uint32_t hash_key(std::string_view subkey);

// The name of a cell within its object. Names sort as in the state database: by kind, then hash,
// then subkey.
class CellName {
 public:
  CellName() = default;
  CellName(CellKind kind, std::string_view subkey)
      : place_(has_place(kind) ? hash_key(subkey) : 0), kind_(kind), subkey_(subkey) {}
  // Takes the hash of the subkey instead of computing it.
  CellName(CellKind kind, std::uint32_t place, std::string_view subkey)
      : place_(place), kind_(kind), subkey_(subkey) {}
  // A lower bound for all names of this kind whose hash is at least `place`.
  static CellName first_at(CellKind kind, std::uint32_t place = 0) {
    CellName name;
    name.kind_ = kind;
    name.place_ = place;
    return name;
  }
  // An upper bound for all names of this kind.
  static CellName behind(CellKind kind) {
    return first_at(static_cast<CellKind>(static_cast<std::uint8_t>(kind) + 1));
  }

  [[nodiscard]] CellKind kind() const { return kind_; }
  [[nodiscard]] std::uint32_t place() const { return place_; }  // 0 unless has_place(kind)
  // Kind and hash in one number. Nearly all names in an object differ in it.
  [[nodiscard]] std::uint64_t order() const {
    return (static_cast<std::uint64_t>(kind_) << 32) | place_;
  }
  // The view is valid as long as this name.
  [[nodiscard, gnu::always_inline]] std::string_view subkey() const { return subkey_.view(); }
  // The heap bytes of the subkey.
  [[nodiscard]] std::size_t heap_bytes() const { return subkey_.heap_bytes(); }
  // The name of another cell of the same element, field or register. For example, `hash_totals` is
  // the counter beside `hash_field`. Both names have the same hash.
  [[nodiscard]] CellName as(CellKind kind) const& { return CellName(*this).as(kind); }
  [[nodiscard]] CellName as(CellKind kind) && {
    kind_ = kind;
    return std::move(*this);
  }

  friend std::strong_ordering operator<=>(const CellName& a, const CellName& b) {
    const std::strong_ordering order = a.order() <=> b.order();
    return order != 0 ? order : a.subkey() <=> b.subkey();
  }
  friend bool operator==(const CellName& a, const CellName& b) {
    return a.place_ == b.place_ && a.kind_ == b.kind_ && a.subkey_ == b.subkey_;
  }

 private:
  std::uint32_t place_ = 0;
  CellKind kind_ = CellKind::string_register;
  Subkey subkey_;
};

struct CellKey {
  ObjectKey object;
  CellName cell;
  friend auto operator<=>(const CellKey&, const CellKey&) = default;
};

inline constexpr std::size_t max_key_size = 64 * 1024;
inline constexpr std::uint16_t bucket_count = 1024;

// Keys are sorted by 48 bits of their hash, the key hash. Its first ten bits are the bucket.
// Buckets divide the key space into 1,024 equal parts, and each bucket is one contiguous range of
// the state database. SCAN uses the key hash as its cursor (decision 0005).
inline constexpr unsigned key_hash_bits = 48;
[[nodiscard]] std::uint64_t hash_key(std::uint8_t db, std::string_view key);
[[nodiscard]] inline std::uint64_t hash_key(const ObjectKey& object) {
  return hash_key(object.db, object.key);
}
[[nodiscard]] inline std::uint16_t bucket_of(std::uint64_t place) {
  return static_cast<std::uint16_t>(place >> (key_hash_bits - 10));
}

// Stored key:
//   group u16 | key hash u48 | db u8 | varint length + user key | kind u8 | hash u32 | subkey
// The hash of the subkey is present only in kinds for which `has_place` is true. Example, the field
// "age" of the hash "user:1" in database 0:
//   group | hash("user:1") | 0x00 | 0x06 "user:1" | 0x38 | hash("age") | "age"
// Group 0xFFFF is reserved for the store's own rows.
[[nodiscard]] std::string encode_key_hash(std::uint16_t group, std::uint64_t place);
[[nodiscard]] std::string encode_object_prefix(std::uint16_t group, const ObjectKey& object);
void append_object_prefix(std::string& out, std::uint16_t group, std::uint8_t db,
                          std::string_view key);
void append_cell_name(std::string& prefix, const CellName& name);
[[nodiscard]] std::string encode_cell_key(std::uint16_t group, const CellKey& key);
// nullopt if the bytes are not a stored key of a known kind.
[[nodiscard]] std::optional<CellKey> decode_cell_key(std::string_view stored);
// The object of a stored key, as views into that key.
struct StoredObject {
  std::uint8_t db = 0;
  std::string_view key;
  std::string_view prefix;  // as by `encode_object_prefix`
};
// Like `decode_cell_key`, but does not look at the name of the cell.
[[nodiscard]] std::optional<StoredObject> decode_object_prefix(std::string_view stored);

}  // namespace starling
