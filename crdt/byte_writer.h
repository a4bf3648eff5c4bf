// The put_ functions of varint.h with a small buffer, for code that writes millions of fields.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "crdt/types/total.h"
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

  // Lets `write(char*)` write up to `max` bytes. It returns their end. Requires that `max` is
  // small, as it is for every field except a string.
  template <typename Write>
  [[gnu::always_inline]] void put(std::size_t max, const Write& write) {
    if (static_cast<std::size_t>(fields_.data() + fields_.size() - end_) < max) {
      flush();
    }
    end_ = write(end_);
  }
  void append(std::string_view bytes) {
    if (bytes.size() > fields_.size()) {
      flush();
      out_.append(bytes);
    } else if (!bytes.empty()) {
      put(bytes.size(), [&](char* to) { return to + bytes.copy(to, bytes.size()); });
    }
  }
  // Size of the string, including the bytes that are still in the buffer.
  [[nodiscard]] std::size_t size() const { return out_.size() + used(); }

 private:
  [[nodiscard]] std::size_t used() const { return static_cast<std::size_t>(end_ - fields_.data()); }
  [[gnu::noinline]] void flush() {
    out_.append(fields_.data(), used());
    end_ = fields_.data();
  }

  std::string& out_;
  std::array<char, 256> fields_;  // only the bytes before `end_` are set
  char* end_ = fields_.data();
};

[[gnu::always_inline]] inline void put_u8(ByteWriter& out, std::uint8_t value) {
  out.put(1, [value](char* to) {
    *to = static_cast<char>(value);
    return to + 1;
  });
}
[[gnu::always_inline]] inline void put_varint(ByteWriter& out, std::uint64_t value) {
  constexpr std::size_t longest = 10;
  out.put(longest, [value](char* to) { return write_varint(to, value); });
}
template <typename Unsigned>
void put_be(ByteWriter& out, Unsigned value) {
  const Unsigned stored = big_endian(value);
  out.put(sizeof stored, [stored](char* to) {
    std::memcpy(to, &stored, sizeof stored);
    return to + sizeof stored;
  });
}
inline void put_double(ByteWriter& out, double value) {
  put_be(out, std::bit_cast<std::uint64_t>(value));
}
[[gnu::noinline]] inline void put_wide_signed(ByteWriter& out, Int128 value) {
  std::string bytes;
  put_signed(bytes, value);
  out.append(bytes);
}
inline void put_signed(ByteWriter& out, Int128 value) {
  if (const auto small = static_cast<std::int64_t>(value); small == value) {  // nearly always
    put_varint(out,
               (static_cast<std::uint64_t>(small) << 1) ^ static_cast<std::uint64_t>(small >> 63));
  } else {
    put_wide_signed(out, value);
  }
}
inline void put_bytes(ByteWriter& out, std::string_view bytes) {
  put_varint(out, bytes.size());
  out.append(bytes);
}

}  // namespace starling
