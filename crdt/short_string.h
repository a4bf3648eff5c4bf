// A string of 24 bytes that stores up to 22 characters without an allocation. std::string takes 32
// bytes and stores 15. Most keys and element names are that short, and there are millions of them.
#pragma once

#include <compare>
#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>

#include <boost/container/string.hpp>

namespace starling {

// Converts from any text type, and to a view.
class ShortString {
 public:
  ShortString() = default;
  template <std::convertible_to<std::string_view> Text>
  ShortString(const Text& text) : ShortString(std::string_view(text)) {}
  ShortString(std::string_view text) : text_(text.data(), text.size()) {}

  operator std::string_view() const { return {text_.data(), text_.size()}; }
  [[nodiscard]] std::string_view view() const { return *this; }
  explicit operator std::string() const { return std::string(view()); }

  [[nodiscard]] std::size_t size() const { return text_.size(); }
  // True if the text needs no allocation.
  [[nodiscard]] bool is_short() const { return text_.size() <= 22; }

  friend bool operator==(const ShortString& a, const ShortString& b) {
    return a.view() == b.view();
  }
  friend std::strong_ordering operator<=>(const ShortString& a, const ShortString& b) {
    return a.view() <=> b.view();
  }

 private:
  boost::container::string text_;
};

}  // namespace starling
