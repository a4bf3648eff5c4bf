// How fast does the slot map spread among many shards, and how much does an idle node send?
#pragma once

#include <cstddef>

namespace starling::sim {

// Starts so many shards of three members at once, and prints the figures. False if the map does not
// converge within a simulated minute.
[[nodiscard]] bool measure_many_shards(std::size_t shards);

}  // namespace starling::sim
