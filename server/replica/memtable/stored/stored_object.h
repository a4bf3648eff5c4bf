// Reads one object of the state, whether it is a key row or a row for each cell.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string_view>

#include "crdt/cell_key.h"
#include "crdt/deadline.h"
#include "server/replica/memtable/cells/counts.h"
#include "storage/store.h"

namespace starling::replica {

// The rows that an object has in the state. A checkpoint that is told the shape need not read them.
// The default knows nothing, and is always correct.
struct StoredShape {
  enum class Form : std::uint8_t {
    unknown,
    no_rows,    // not even a counter tombstone or a deadline
    key_row,    // no cell has a row of its own
    cell_rows,  // there is no key row
  };
  static constexpr std::int64_t unknown_ms = std::numeric_limits<std::int64_t>::min();

  Form form = Form::unknown;
  // The time of the key's row in the deadline index; `never_expires` if it has none.
  std::int64_t index_ms = unknown_ms;

  [[nodiscard]] static constexpr StoredShape absent() { return {Form::no_rows, never_expires}; }
  friend bool operator==(const StoredShape&, const StoredShape&) = default;
};

// An encoded cell, as views.
struct StoredCell {
  CellKind kind = CellKind::string_register;
  std::uint32_t place = 0;  // as CellName::place
  std::string_view subkey;
  std::string_view stored;  // empty: the cell was removed
  bool changed = false;     // since the state was written
};

// Visits the cells of an object in order, until `visit` returns false. A key row costs one point
// lookup. The names are checked, the stored bytes are not.
[[nodiscard]] StoreResult<StoredShape> load_object(
    const Snapshot& snapshot, std::string_view object_prefix,
    const std::function<bool(const StoredCell&)>& visit);
// The shape of the object to which the present row of a scan of the store belongs.
[[nodiscard]] StoredShape shape_at(const RowIterator& rows);

// nullopt if they do not decode. They are valid only in a state with `derived_version`.
[[nodiscard]] StoreResult<std::optional<Counts>> stored_counts(const Snapshot& snapshot,
                                                               std::string_view object_prefix);
[[nodiscard]] std::optional<Counts> counts_in_key_row(std::string_view value);

}  // namespace starling::replica
