// Returns the memory of a container to the heap.
#pragma once

#include <utility>

namespace starling {

// Leaves `buffer` empty. `clear()` keeps the memory. So do `buffer = {}` and, for a string,
// `buffer = std::string()`.
template <typename Container>
void free_buffer(Container& buffer) {
  (void)std::exchange(buffer, Container());
}

}  // namespace starling
