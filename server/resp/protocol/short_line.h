// Parses lines like "$12\r\n", which are most of a request's framing, and the words behind them.
#pragma once

#include <cstddef>
#include <string_view>

namespace starling::resp {

// Reads the usual forms from the front of some bytes. Its functions return false if the bytes are
// incomplete or have another form; the reader is of no use after that.
class ShortLines {
 public:
  explicit ShortLines(std::string_view bytes)
      : at_(bytes.data()), end_(bytes.data() + bytes.size()) {}

  [[nodiscard]] std::string_view rest() const { return {at_, left()}; }

  // A line of this kind with up to seven digits and no leading zero.
  [[nodiscard, gnu::always_inline]] bool number(char kind, std::size_t& value) {
    constexpr std::size_t shortest = 4;
    constexpr std::size_t min_seven_digits = 1'000'000;
    if (left() < shortest || at_[0] != kind || digit(at_[1]) > 9) {
      return false;
    }
    value = digit(at_[1]);
    for (at_ += 2; *at_ != '\r'; ++at_) {
      if (digit(*at_) > 9 || value == 0 || value >= min_seven_digits || left() < 3) {
        return false;
      }
      value = 10 * value + digit(*at_);
    }
    at_ += 2;
    return true;
  }

  // A word like "$5\r\napple\r\n".
  [[nodiscard, gnu::always_inline]] bool word(std::string_view& text) {
    std::size_t size = 0;
    if (!number('$', size) || left() < size + 2) {
      return false;
    }
    text = {at_, size};
    at_ += size + 2;
    return true;
  }

 private:
  [[nodiscard]] std::size_t left() const { return static_cast<std::size_t>(end_ - at_); }
  [[nodiscard]] static std::size_t digit(char c) {
    return static_cast<unsigned char>(c) - std::size_t{'0'};
  }

  const char* at_;
  const char* end_;
};

}  // namespace starling::resp
