// The put_ functions of varint.h with a small buffer, for code that writes millions of fields.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "crdt/total.h"
#include "crdt/varint.h"

namespace starling {

// Collects small fields in a buffer and appends them to a string together. Without the buffer, the
// string would check its capacity for each byte. The string is complete once the writer is
// destroyed.
class ByteWriter {
 public:
  explicit ByteWriter(std::string& out) : out_(out) {}
  ByteWriter(const ByteWriter&) = delete;
  ByteWriter& operator=(const ByteWriter&) = delete;
  ByteWriter(ByteWriter&&) = delete;
  ByteWriter& operator=(ByteWriter&&) = delete;
  ~ByteWriter() { flush(); }

  // Reserves the next `size` bytes of the buffer. Requires a size of at most 128, which every field
  // except a string keeps to.
  [[gnu::always_inline]] char* room(std::size_t size) {
    if (fields_.size() - used_ < size) {
      flush();
    }
    return fields_.data() + std::exchange(used_, used_ + size);
  }
  void append(std::string_view bytes) {
    if (bytes.size() <= fields_.size()) {
      bytes.copy(room(bytes.size()), bytes.size());  // g++ makes a loop of std::ranges::copy
    } else {
      flush();
      out_.append(bytes);
    }
  }
  // Size of the string, including the bytes that are still in the buffer.
  [[nodiscard]] std::size_t size() const { return out_.size() + used_; }

 private:
  [[gnu::noinline]] void flush() { out_.append(fields_.data(), std::exchange(used_, 0)); }

  std::string& out_;
  std::size_t used_ = 0;
  std::array<char, 128> fields_;  // only the first `used_` bytes are set
};

[[gnu::always_inline]] inline void put_u8(ByteWriter& out, std::uint8_t value) {
  *out.room(1) = static_cast<char>(value);
}
inline void put_long_varint(ByteWriter& out, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) {
    put_u8(out, static_cast<std::uint8_t>(value | 0x80));
  }
  put_u8(out, static_cast<std::uint8_t>(value));
}
// Nearly all values take one byte.
[[gnu::always_inline]] inline void put_varint(ByteWriter& out, std::uint64_t value) {
  if (value < 0x80) {
    put_u8(out, static_cast<std::uint8_t>(value));
  } else {
    put_long_varint(out, value);
  }
}
template <typename Unsigned>
void put_be(ByteWriter& out, Unsigned value) {
  const Unsigned stored = big_endian(value);
  std::memcpy(out.room(sizeof stored), &stored, sizeof stored);
}
inline void put_double(ByteWriter& out, double value) {
  put_be(out, std::bit_cast<std::uint64_t>(value));
}
inline void put_signed(ByteWriter& out, Int128 value) {
  const auto zigzag = (static_cast<UInt128>(value) << 1) ^ static_cast<UInt128>(value >> 127);
  if (zigzag >> 64 == 0) {
    put_varint(out, static_cast<std::uint64_t>(zigzag));
  } else {
    std::string bytes;  // rare: needs more than 64 bits
    put_signed(bytes, value);
    out.append(bytes);
  }
}
inline void put_bytes(ByteWriter& out, std::string_view bytes) {
  put_varint(out, bytes.size());
  out.append(bytes);
}

}  // namespace starling
