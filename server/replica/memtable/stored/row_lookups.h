// Looks up the rows under the changed cells of one object, to count its elements (R4.1).
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "crdt/cell_key.h"
#include "storage/store.h"

namespace starling::replica {

// A trim removes thousands of neighbours. An iterator finds their rows several times faster than a
// search for each, so a streak of rows in ascending order opens one.
// Keeps references to its arguments. Runs on: main thread.
class RowLookups {
 public:
  RowLookups(const Snapshot& state, const ObjectKey& object) : state_(state), object_(object) {}

  // Like Snapshot::get.
  [[nodiscard]] StoreResult<std::optional<std::string>> get(const CellName& name);

 private:
  [[nodiscard]] StoreResult<std::optional<std::string>> get_next(const std::string& key);

  const Snapshot& state_;
  const ObjectKey& object_;
  std::string last_key_;
  int streak_ = 0;
  std::unique_ptr<RowIterator> rows_;  // at `last_key_`; null before the streak is long
};

}  // namespace starling::replica
