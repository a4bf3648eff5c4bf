#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

namespace starling::resp {

// Frees the capacity that an earlier large request or reply has left in a buffer of a session.
inline void trim_buffer(std::string& buffer) {
  constexpr std::size_t always_kept = 16 << 10;
  if (buffer.capacity() > std::max(always_kept, 4 * buffer.size())) {
    buffer.shrink_to_fit();
  }
}

}  // namespace starling::resp
