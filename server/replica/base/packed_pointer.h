// Pointers of six bytes, for structures of which memory has millions.
#pragma once

#include <bit>
#include <cstdint>
#include <cstdlib>

#include "common/check.h"

namespace starling::replica {

// A number below 2^48.
class [[gnu::packed, gnu::aligned(2)]] UInt48 {
 public:
  UInt48() = default;
  [[gnu::always_inline]] explicit UInt48(std::uint64_t value)
      : low_(static_cast<std::uint32_t>(value)), high_(static_cast<std::uint16_t>(value >> 32)) {
    STARLING_CHECK(value >> 48 == 0);
  }
  [[gnu::always_inline]] operator std::uint64_t() const {
    return std::uint64_t{high_} << 32 | low_;
  }

 private:
  std::uint32_t low_ = 0;
  std::uint16_t high_ = 0;
};
static_assert(sizeof(UInt48) == 6);

// Linux gives a process addresses of more than 48 bits only if it asks for them.
template <typename T>
class PackedPointer {
 public:
  PackedPointer() = default;
  [[gnu::always_inline]] PackedPointer(T* pointer)
      : address_(std::bit_cast<std::uintptr_t>(pointer)) {}

  [[nodiscard, gnu::always_inline]] T* get() const {
    return std::bit_cast<T*>(std::uintptr_t{address_});
  }
  [[gnu::always_inline]] operator T*() const { return get(); }
  [[gnu::always_inline]] T& operator*() const { return *get(); }
  [[gnu::always_inline]] T* operator->() const { return get(); }

 private:
  UInt48 address_;
};

}  // namespace starling::replica
