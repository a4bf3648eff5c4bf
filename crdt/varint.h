// The building blocks of all our byte formats: unsigned LEB128, zigzag, fixed-width integers and
// length-prefixed bytes. Readers never trust their input: every read may fail, and none reads
// outside the given bytes.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/types/total.h"

namespace starling {

// Appends `size` bytes to `out`, which `write(char*)` fills in. The capacity is checked only once.
template <typename Write>
void append_in_place(std::string& out, std::size_t size, const Write& write) {
  const std::size_t before = out.size();
  out.resize_and_overwrite(before + size, [&](char* bytes, std::size_t /*room*/) {
    write(bytes + before);
    return before + size;
  });
}

// The same if the size is not known before: `write(char*)` returns the end of its bytes.
template <typename Write>
void append_at_most(std::string& out, std::size_t max, const Write& write) {
  const std::size_t before = out.size();
  out.resize_and_overwrite(before + max, [&](char* bytes, std::size_t /*room*/) {
    return static_cast<std::size_t>(write(bytes + before) - bytes);
  });
}

inline void put_u8(std::string& out, std::uint8_t value) {
  out.push_back(static_cast<char>(value));
}

[[nodiscard]] constexpr std::size_t varint_size(std::uint64_t value) {
  return static_cast<std::size_t>(std::bit_width(value | 1) + 6) / 7;
}

// Writes up to ten bytes, and returns their end.
[[gnu::always_inline]] inline char* write_varint(char* to, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) {
    *to++ = static_cast<char>(value | 0x80);
  }
  *to = static_cast<char>(value);
  return to + 1;
}

// Reads bytes(x) that this process has written, so it checks nothing.
[[nodiscard, gnu::always_inline]] inline std::string_view read_bytes(const char* from) {
  std::size_t size = static_cast<std::uint8_t>(*from++);
  for (unsigned bits = 7; size >> bits != 0; bits += 7) [[unlikely]] {
    size += (std::size_t{static_cast<std::uint8_t>(*from++)} - 1) << bits;
  }
  return {from, size};
}

inline void put_varint(std::string& out, std::uint64_t value) {
  if (value < 0x80) {
    put_u8(out, static_cast<std::uint8_t>(value));
    return;
  }
  append_in_place(out, varint_size(value), [value](char* to) { write_varint(to, value); });
}

// Converts from native byte order to big endian, or back.
template <typename Unsigned>
[[nodiscard]] Unsigned big_endian(Unsigned value) {
  return std::endian::native == std::endian::little ? std::byteswap(value) : value;
}

// A big-endian integer of fixed width: keys that contain it sort in numeric order.
template <typename Unsigned>
void put_be(std::string& out, Unsigned value) {
  const Unsigned stored = big_endian(value);
  append_in_place(out, sizeof stored, [&](char* to) { std::memcpy(to, &stored, sizeof stored); });
}

inline void put_bytes(std::string& out, std::string_view bytes) {
  put_varint(out, bytes.size());
  out.append(bytes);
}

inline void put_double(std::string& out, double value) {
  put_be(out, std::bit_cast<std::uint64_t>(value));
}

// Zigzag encoding keeps small negative numbers short.
inline void put_signed(std::string& out, Int128 value) {
  auto zigzag = (static_cast<UInt128>(value) << 1) ^ static_cast<UInt128>(value >> 127);
  if (zigzag >> 64 == 0) {
    put_varint(out, static_cast<std::uint64_t>(zigzag));
    return;
  }
  while (zigzag >= 0x80) {
    out.push_back(static_cast<char>(static_cast<std::uint8_t>(zigzag) | 0x80));
    zigzag >>= 7;
  }
  out.push_back(static_cast<char>(zigzag));
}

// Reads from bytes that it does not own. After a failed read `ok()` stays false and all further
// reads return zeros. So a decoder may read a whole struct and check once at the end.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }
  // True if all bytes were read and no read failed.
  [[nodiscard]] bool complete() const { return ok_ && rest_.empty(); }
  [[nodiscard]] std::size_t remaining() const { return rest_.size(); }
  [[nodiscard]] std::string_view rest() const { return rest_; }
  void fail() {
    ok_ = false;
    rest_ = {};
  }

  [[gnu::always_inline]] std::uint8_t u8() {
    if (rest_.empty()) {
      fail();
      return 0;
    }
    const auto byte = static_cast<std::uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    return byte;
  }

  [[gnu::always_inline]] std::uint64_t varint() {
    return is_one_byte() ? u8() : any_varint<std::uint64_t>();
  }

  Int128 signed_varint() {
    const UInt128 zigzag = is_one_byte() ? u8() : any_varint<UInt128>();
    return static_cast<Int128>(zigzag >> 1) ^ -static_cast<Int128>(zigzag & 1);
  }

  template <typename Unsigned>
  Unsigned be() {
    const std::string_view stored = take(sizeof(Unsigned));
    if (stored.empty()) {
      return 0;
    }
    Unsigned value = 0;
    std::memcpy(&value, &stored.front(), sizeof value);
    return big_endian(value);
  }

  double real() { return std::bit_cast<double>(be<std::uint64_t>()); }

  std::string_view bytes() { return take(varint()); }

  // Returns the next `size` bytes, or fails if there are fewer.
  std::string_view take(std::uint64_t size) {
    if (!ok_ || size > rest_.size()) {
      fail();
      return {};
    }
    std::string_view taken = rest_;
    taken.remove_suffix(rest_.size() - static_cast<std::size_t>(size));
    rest_.remove_prefix(static_cast<std::size_t>(size));
    return taken;
  }

  // Reads the number of elements that follow. Each element takes at least one byte, so a number
  // greater than the remaining bytes is an error. A false count can therefore cause neither a long
  // loop nor a large allocation.
  std::uint64_t count() {
    const std::uint64_t value = varint();
    if (value > rest_.size()) {
      fail();
      return 0;
    }
    return value;
  }

 private:
  // Nearly all varints have one byte.
  [[nodiscard, gnu::always_inline]] bool is_one_byte() const {
    return !rest_.empty() && static_cast<std::uint8_t>(rest_.front()) < 0x80;
  }

  // The first nine bytes always fit into 64 bits.
  template <typename Value>
  Value any_varint() {
    const std::size_t small = std::min<std::size_t>(rest_.size(), 9);
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < small; ++i) {
      const auto byte = static_cast<std::uint8_t>(rest_[i]);
      value |= std::uint64_t{byte & 0x7FU} << (7 * i);
      if (byte < 0x80) {
        if (byte == 0 && i > 0) {
          break;
        }
        rest_.remove_prefix(i + 1);
        return value;
      }
    }
    return wide_varint<Value>();
  }

  // Accepts only canonical LEB128. Overlong forms would give one value two encodings.
  template <typename Value>
  [[gnu::noinline]] Value wide_varint() {
    constexpr int bits = sizeof(Value) * 8;
    Value value = 0;
    std::size_t read = 0;
    for (int shift = 0; shift < bits && read < rest_.size(); shift += 7) {
      const auto byte = static_cast<std::uint8_t>(rest_[read++]);
      const Value low = byte & 0x7FU;
      if ((shift + 7 > bits && (low >> (bits - shift)) != 0) || (byte == 0 && shift > 0)) {
        break;
      }
      value |= low << shift;
      if (byte < 0x80) {
        rest_.remove_prefix(read);
        return value;
      }
    }
    fail();
    return 0;
  }

  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace starling
