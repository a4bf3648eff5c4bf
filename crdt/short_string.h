// Text of a fixed size that needs no allocation if it is short. Each command copies and compares
// its key and the names of its cells several times, and memory has millions of them.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace starling {

// Holds up to `room` characters in itself, followed by zeros and the size. So a copy or a
// comparison of short texts handles a few words, whatever their size. With a room of 12:
//   short   a p p l e 0 0 0 0 0 0 0 | 5
//   long    pointer, size u32       | 255
// It has no alignment, so it fills the bytes behind a small member. It converts from any text type,
// and to a view. A view of a short text becomes invalid when the ShortString moves.
template <std::size_t room>
class ShortString {
 public:
  ShortString() = default;
  template <std::convertible_to<std::string_view> Text>
  ShortString(const Text& text) : ShortString(std::string_view(text)) {}
  ShortString(std::string_view text) {
    if (text.size() > room) {
      copy_to_heap(text);
    } else if (!text.empty()) {
      std::memcpy(bytes_.data(), text.data(), text.size());
      bytes_.back() = static_cast<char>(text.size());
    }
  }
  // The text, followed by zero bytes if it is shorter than `min_size`.
  [[nodiscard]] static ShortString with_padding(std::string_view text, std::size_t min_size) {
    const std::size_t size = std::max(text.size(), min_size);
    ShortString result;
    if (size > room) {
      std::memset(result.allocate(size) + text.size(), 0, size - text.size());
    } else {
      result.bytes_.back() = static_cast<char>(size);
    }
    text.copy(result.data(), text.size());
    return result;
  }
  [[gnu::always_inline]] ShortString(const ShortString& other) : bytes_(other.bytes_) {
    if (!is_short()) {
      copy_to_heap(other.view());
    }
  }
  [[gnu::always_inline]] ShortString(ShortString&& other) noexcept : bytes_(other.bytes_) {
    other.bytes_ = {};
  }
  ShortString& operator=(const ShortString& other) {
    if (this != &other) {
      *this = ShortString(other);
    }
    return *this;
  }
  [[gnu::always_inline]] ShortString& operator=(ShortString&& other) noexcept {
    if (this != &other) {
      release();
      bytes_ = other.bytes_;
      other.bytes_ = {};
    }
    return *this;
  }
  [[gnu::always_inline]] ~ShortString() { release(); }

  [[gnu::always_inline]] operator std::string_view() const { return view(); }
  [[nodiscard, gnu::always_inline]] std::string_view view() const {
    return is_short() ? std::string_view(bytes_.data(), mark())
                      : std::string_view(at<char*>(0), at<std::uint32_t>(sizeof(char*)));
  }
  explicit operator std::string() const { return std::string(view()); }

  [[nodiscard]] char* data() { return is_short() ? bytes_.data() : at<char*>(0); }

  [[nodiscard]] std::size_t size() const { return view().size(); }
  [[nodiscard]] bool empty() const { return mark() == 0; }
  [[nodiscard]] std::size_t heap_bytes() const { return is_short() ? 0 : size(); }
  // True if the text needs no allocation.
  [[nodiscard, gnu::always_inline]] bool is_short() const { return mark() != long_mark; }

  [[gnu::always_inline]] friend bool operator==(const ShortString& a, const ShortString& b) {
    return a.is_short() ? a.has_bytes_of(b) : a.view() == b.view();
  }
  friend std::strong_ordering operator<=>(const ShortString& a, const ShortString& b) {
    return a.view() <=> b.view();
  }

 private:
  static constexpr std::uint8_t long_mark = 255;
  static_assert(room >= sizeof(char*) + sizeof(std::uint32_t) && room < long_mark);

  [[nodiscard, gnu::always_inline]] std::uint8_t mark() const {
    return static_cast<std::uint8_t>(bytes_.back());
  }
  template <typename Value>
  [[nodiscard, gnu::always_inline]] Value at(std::size_t offset) const {
    Value value{};
    std::memcpy(static_cast<void*>(&value), bytes_.data() + offset, sizeof value);
    return value;
  }
  // The last word may overlap the one before.
  [[nodiscard, gnu::always_inline]] bool has_bytes_of(const ShortString& other) const {
    using Word = std::uint64_t;
    constexpr std::size_t last = room + 1 - sizeof(Word);
    Word difference = at<Word>(last) ^ other.at<Word>(last);
#pragma GCC unroll 8
    for (std::size_t offset = 0; offset < last; offset += sizeof(Word)) {
      difference |= at<Word>(offset) ^ other.at<Word>(offset);
    }
    return difference == 0;
  }

  // Frames and requests limit a text to far less than 4 GiB.
  char* allocate(std::size_t bytes) {
    char* const memory = new char[bytes];  // NOLINT(cppcoreguidelines-owning-memory)
    const auto size = static_cast<std::uint32_t>(bytes);
    std::memcpy(bytes_.data(), static_cast<const void*>(&memory), sizeof memory);
    std::memcpy(bytes_.data() + sizeof memory, &size, sizeof size);
    bytes_.back() = static_cast<char>(long_mark);
    return memory;
  }
  [[gnu::noinline]] void copy_to_heap(std::string_view text) {
    text.copy(allocate(text.size()), text.size());
  }
  [[gnu::always_inline]] void release() {
    if (!is_short()) {
      delete[] at<char*>(0);  // NOLINT(cppcoreguidelines-owning-memory)
    }
  }

  std::array<char, room + 1> bytes_{};
};

// The key of an object. With the number of its database it takes 32 bytes.
using KeyText = ShortString<30>;
// The name of an element, field or member, or the position of a list element, which has 32 bytes.
// With the kind and the hash of its cell it takes 40 bytes.
using Subkey = ShortString<34>;
// The value that an op assigns. It takes half the room of a std::string, and holds a score or a
// deadline itself.
using Payload = ShortString<15>;

}  // namespace starling
