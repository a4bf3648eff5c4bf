// Shows each key row as the cell rows that it stands for, so that readers know one layout.
#pragma once

#include <memory>

#include "storage/store.h"

namespace starling {

// - `get` still finds a key row under its own key.
// - A key row that does not decode is an error for a read of one of its cells. A scan that passes
//   it shows it as it is, under a key that is no cell key (R3.8).
// - `would_block` names a key whose read through another such snapshot loads the missing row.
// - `last_keys` expands only a range within one object.
[[nodiscard]] std::unique_ptr<Snapshot> expand_key_rows(std::unique_ptr<Snapshot> stored);
// The same for a snapshot of `store`, unless its format has no key rows.
[[nodiscard]] std::unique_ptr<Snapshot> expand_key_rows(const Store& store,
                                                        std::unique_ptr<Snapshot> stored);

}  // namespace starling
