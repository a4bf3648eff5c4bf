// Records: the visible value of a key as a backup has it, without dots and origins.
// docs/internals/backup-format.md describes the bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/cell_key.h"

namespace starling {

// The kind of a record, and the meaning of its items. The numbers are part of the format of
// backups: never change one. All but 10 and 11 are the numbers of ObjectType.
enum class RecordKind : std::uint8_t {
  string = 1,         // the text
  hash = 2,           // field, value, deadline (u64, Unix ms; empty: none), …
  set = 3,            // elements
  flag = 4,           // nothing
  mv_register = 5,    // the concurrent values
  sorted_set = 6,     // member, score (IEEE double), …
  list = 7,           // elements; in a later part of the list first the hash of the element before
  hyperloglog = 8,    // the string that Redis has for it
  stream = 9,         // ID (u64, u64), entry as in a cell, …
  stream_state = 10,  // the state, as in a cell; follows the entries
  stream_group = 11,  // name, ID up to which all was delivered, entries read (signed varint); then
                      // 'c' name, consumer as in a cell, …; 'p' ID, pending entry as in a cell, …
  rw_set = 12,        // elements
  dw_flag = 13,       // nothing: the flag is on
  json = 14,          // the compact text
};
[[nodiscard]] ObjectType object_type(RecordKind kind);

// A large collection has several records, one after the other. Views into the encoded bytes.
struct ObjectRecord {
  RecordKind kind = RecordKind::string;
  std::uint8_t db = 0;
  std::string_view key;
  std::int64_t expires_ms = 0;  // Unix ms; 0: the key does not expire
  // The number of elements of the collection, or of pending entries of the group, in the records
  // before this one.
  std::uint64_t before = 0;
  std::vector<std::string_view> items;

  friend bool operator==(const ObjectRecord&, const ObjectRecord&) = default;
};

// Appends the record, with its length in front.
void append_record(std::string& out, const ObjectRecord& record);
// The same for a string that does not expire, which is most of a usual backup.
void append_string_record(std::string& out, std::uint8_t db, std::string_view key,
                          std::string_view text);

// Takes the next record from `bytes`, without its length. nullopt if the bytes are damaged.
[[nodiscard]] std::optional<std::string_view> next_record(std::string_view& bytes);
// nullopt for damaged bytes, for items that do not fit the kind, and for kinds of a later version.
[[nodiscard]] std::optional<ObjectRecord> decode_record(std::string_view record);

// The hash of a list element, by which the next record of the list names its predecessor.
[[nodiscard]] std::string element_mark(std::string_view element);

}  // namespace starling
