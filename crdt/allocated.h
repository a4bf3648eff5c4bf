// The heap memory that an allocation takes.
#pragma once

#include <bit>
#include <cstddef>

namespace starling {

// The heap bytes that mimalloc uses for an allocation of `bytes` bytes; all of them are usable. Its
// sizes go in steps of 16 up to 128, and then in four steps to each power of two: 160, 192, 224,
// 256, 320, …
[[nodiscard]] constexpr std::size_t allocated(std::size_t bytes) {
  constexpr std::size_t small = 128;
  const std::size_t step = bytes <= small ? 16 : std::bit_floor(bytes - 1) / 4;
  return (bytes + step - 1) & ~(step - 1);
}

}  // namespace starling
