// The hash slots of Redis Cluster.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace starling::resp {

inline constexpr std::uint16_t slot_count_of_cluster = 16384;

// CRC-16/XMODEM: polynomial 0x1021, initial value 0.
inline constexpr auto crc16_table = [] {
  std::array<std::uint16_t, 256> table{};
  for (unsigned byte = 0; byte < table.size(); ++byte) {
    unsigned crc = byte << 8U;
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc & 0x8000U) != 0 ? (crc << 1U) ^ 0x1021U : crc << 1U;
    }
    table[byte] = static_cast<std::uint16_t>(crc);
  }
  return table;
}();

// "42" for "cart{42}". The whole key if it has no tag.
[[nodiscard]] constexpr std::string_view hash_tag(std::string_view key) {
  const std::size_t open = key.find('{');
  const std::size_t close = open == std::string_view::npos ? open : key.find('}', open);
  return close == std::string_view::npos || close == open + 1
             ? key
             : key.substr(open + 1, close - open - 1);
}

[[nodiscard]] constexpr std::uint16_t key_slot(std::string_view key) {
  unsigned crc = 0;
  for (const char c : hash_tag(key)) {
    crc = (crc << 8U) ^ crc16_table[((crc >> 8U) ^ static_cast<unsigned char>(c)) & 0xFFU];
  }
  return static_cast<std::uint16_t>(crc % slot_count_of_cluster);
}

}  // namespace starling::resp
