// The HyperLogLog under a key, for the commands of all listeners.
#pragma once

#include <cstdint>
#include <string_view>

#include "crdt/types/hyperloglog.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

// The stored HyperLogLog: each register has its maximum over all concurrent writes. Empty if the
// key has none.
[[nodiscard]] HyperLogLog read_hyperloglog(const Object& object);
// Its estimate, which is computed only once after each change.
[[nodiscard]] std::uint64_t count_hyperloglog(const Object& object);

// Merges `more` into the stored HyperLogLog, and creates the object if it does not exist. A written
// cell includes all siblings that it replaces, so nothing is lost. Returns false if no register was
// raised; then nothing is written.
bool join_hyperloglog(Object& object, const HyperLogLog& more);
// The same for one element, usually without unpacking registers. Most elements of a large
// HyperLogLog raise none, and that takes one cell to find out.
bool add_to_hyperloglog(Object& object, std::string_view element);

}  // namespace starling::replica
