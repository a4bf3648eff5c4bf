// The heap memory that an allocation takes.
#pragma once

#include <algorithm>
#include <cstddef>

namespace starling {

// The heap bytes that glibc uses for an allocation of `bytes` bytes; 0 for no allocation. glibc
// adds a header and rounds up to a multiple of 16.
[[nodiscard]] constexpr std::size_t allocated(std::size_t bytes) {
  constexpr std::size_t header = 8;
  constexpr std::size_t unit = 16;
  constexpr std::size_t least = 32;
  return bytes == 0 ? 0 : std::max(least, (bytes + header + unit - 1) / unit * unit);
}

}  // namespace starling
