// Common functions of the fuzz targets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <source_location>
#include <string>
#include <string_view>

namespace starling::fuzz {

// Stops the fuzzer at an input that violates a property, also with NDEBUG.
inline void require(bool promise, std::source_location place = std::source_location::current()) {
  if (!promise) {
    (void)std::fprintf(stderr, "%s:%u: the input violates this property\n", place.file_name(),
                       place.line());
    std::abort();
  }
}

inline std::string_view as_bytes(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

// Makes the input the only segment of a body, so that the fuzzer need not find the segment table.
inline std::string body_around(std::string_view segment) {
  const auto words = static_cast<std::uint32_t>((segment.size() + 7) / 8);
  std::string body(8 + std::size_t{words} * 8, '\0');
  std::memcpy(body.data() + 4, &words, 4);
  segment.copy(body.data() + 8, segment.size());
  return body;
}

}  // namespace starling::fuzz
