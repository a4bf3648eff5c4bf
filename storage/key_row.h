// The row that has all cells of a small key (docs/internals/storage-format.md, "Key rows").
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/deadline.h"
#include "crdt/varint.h"
#include "storage/store.h"

namespace starling {

// Returns the bytes up to and including the user key (R3.7). nullopt for meta rows and for other
// keys that are not cell keys. Every key that begins with these bytes has the same object prefix.
[[nodiscard]] std::optional<std::string_view> object_prefix_of(std::string_view key);

// True if all keys in [from, to) belong to the object of `from`.
[[nodiscard]] bool within_one_object(std::string_view from, std::string_view to);

// Follows the object prefix in the key of a key row. No cell has this kind.
inline constexpr std::string_view key_row_name{"\0", 1};
[[nodiscard]] std::string key_row_key(std::string_view object_prefix);

// The value of a key row, as views.
struct KeyRow {
  std::int64_t index_ms = never_expires;  // the time of the key's row in the deadline index
  std::string_view counts;                // encoded; empty: all are 0
  std::string_view cells;                 // see KeyRowCells

  void append_to(std::string& out) const;
  // Checks the framing and the order of the cells, but not their content.
  [[nodiscard]] static StoreResult<KeyRow> decode(std::string_view value);
};

// Iterates over the cells of a key row, and stores a view of them. The name of a cell is its cell
// key without the object prefix.
class KeyRowCells {
 public:
  explicit KeyRowCells(std::string_view cells = {}) : in_(cells) { next(); }
  static void append(std::string& cells, std::string_view name, std::string_view stored) {
    constexpr std::size_t lengths = 20;
    append_at_most(cells, lengths + name.size() + stored.size(), [&](char* to) {
      for (const std::string_view part : {name, stored}) {
        to = write_varint(to, part.size());
        to += part.copy(to, part.size());
      }
      return to;
    });
  }

  [[nodiscard]] bool valid() const { return !name_.empty(); }
  [[nodiscard]] std::string_view name() const { return name_; }
  [[nodiscard]] std::string_view stored() const { return stored_; }
  void next() {
    name_ = in_.bytes();
    stored_ = in_.bytes();
  }
  void seek(std::string_view name) {
    while (valid() && name_ < name) {
      next();
    }
  }

 private:
  ByteReader in_;
  std::string_view name_;
  std::string_view stored_;
};

}  // namespace starling
