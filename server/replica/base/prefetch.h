#pragma once

#include <cstddef>
#include <cstdint>

namespace starling::replica {

// Loads the cache line at this address ahead of its use. GCC takes a function that only prefetches
// for one without an effect, and removes the calls of it. The empty asm statement prevents that.
inline void prefetch_line(const void* address) {
  __builtin_prefetch(address);
  asm volatile("");
}

inline void prefetch_bytes(const void* first, std::size_t size) {
  constexpr std::uintptr_t line = 64;
  const auto* const begin = static_cast<const char*>(first);
  const std::uintptr_t skew = reinterpret_cast<std::uintptr_t>(first) % line;
  for (std::uintptr_t at = 0; at < skew + size; at += line) {
    prefetch_line(begin - skew + at);
  }
}

template <typename T>
void prefetch_object(const T* object) {
  constexpr std::size_t line = 64;
  for (std::size_t at = 0; at < sizeof(T); at += line) {
    prefetch_line(reinterpret_cast<const char*>(object) + at);
  }
  if constexpr (sizeof(T) % line != 0) {  // the object may begin anywhere in a line
    prefetch_line(reinterpret_cast<const char*>(object) + sizeof(T) - 1);
  }
}

}  // namespace starling::replica
