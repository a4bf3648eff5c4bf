// The checksum of dump files and of the payloads of DUMP.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace starling::rdb {

// CRC-64 with the polynomial of Jones, reflected. Eight tables take eight bytes at a time.
class Crc64 {
 public:
  void add(std::string_view bytes) {
    static const Tables tables = make_tables();
    std::size_t at = 0;
    for (; at + 8 <= bytes.size(); at += 8) {
      std::uint64_t word = value_;

#pragma GCC unroll 8
      for (std::size_t i = 0; i < 8; ++i) {
        word ^= std::uint64_t{static_cast<std::uint8_t>(bytes[at + i])} << (8 * i);
      }
      value_ = 0;

#pragma GCC unroll 8
      for (std::size_t i = 0; i < 8; ++i) {
        value_ ^= tables[7 - i][word >> (8 * i) & 0xFF];
      }
    }
    for (; at < bytes.size(); ++at) {
      value_ = tables[0][(value_ ^ static_cast<std::uint8_t>(bytes[at])) & 0xFF] ^ (value_ >> 8);
    }
  }
  [[nodiscard]] std::uint64_t value() const { return value_; }

 private:
  using Tables = std::array<std::array<std::uint64_t, 256>, 8>;
  static Tables make_tables() {
    constexpr std::uint64_t polynomial = 0x95AC9329AC4BC9B5;
    Tables tables{};
    for (std::uint64_t i = 0; i < 256; ++i) {
      std::uint64_t value = i;
      for (int bit = 0; bit < 8; ++bit) {
        value = (value & 1) != 0 ? value >> 1 ^ polynomial : value >> 1;
      }
      tables[0][i] = value;
    }
    for (std::size_t table = 1; table < tables.size(); ++table) {
      for (std::size_t i = 0; i < 256; ++i) {
        const std::uint64_t before = tables[table - 1][i];
        tables[table][i] = tables[0][before & 0xFF] ^ (before >> 8);
      }
    }
    return tables;
  }
  std::uint64_t value_ = 0;
};

}  // namespace starling::rdb
