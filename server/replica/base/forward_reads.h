// Reads of many rows in the order of their keys. One scan is cheaper than a point read for each.
#pragma once

#include <string_view>

#include "storage/store.h"

namespace starling::replica {

// A seek to a key that is often near. A few steps are cheaper than a search in every file.
inline void step_to(RowIterator& rows, std::string_view key) {
  for (int steps = 16; steps > 0; --steps, rows.next()) {
    if (!rows.valid() || rows.key() >= key) {
      return;
    }
  }
  rows.seek(key);
}

// The value of a row, until `rows` moves again. It is empty if there is no such row.
[[nodiscard]] inline StoreResult<std::string_view> read_forward(RowIterator& rows,
                                                                std::string_view key) {
  step_to(rows, key);
  if (auto status = rows.valid() ? StoreResult<void>() : rows.status(); !status) {
    return std::unexpected(status.error());
  }
  return rows.valid() && rows.key() == key ? rows.value() : std::string_view();
}

}  // namespace starling::replica
