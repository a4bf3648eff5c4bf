// A binary search over numbers.
#pragma once

#include <cstddef>

namespace starling::replica {

// The first number in [first, end) for which `holds` is false, or `end`. Unlike
// std::partition_point it has no branch on the result, which hashes would make unpredictable.
template <typename Holds>
[[nodiscard, gnu::always_inline]] inline std::size_t first_not(std::size_t first, std::size_t end,
                                                               const Holds& holds) {
  if (first == end) {
    return end;
  }
  for (std::size_t left = end - first; left > 1; left -= left / 2) {
    const std::size_t middle = first + left / 2;
    first = holds(middle) ? middle : first;
  }
  return first + (holds(first) ? 1 : 0);
}

}  // namespace starling::replica
