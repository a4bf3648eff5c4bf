// Reads the numbers and strings of which a dump of Redis is made.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "wire/rdb/crc64.h"

namespace starling::rdb {

// Returns the number of bytes read. Fewer than `size` means the end.
using ReadBytes = std::function<std::size_t(char* to, std::size_t size)>;

// The bytes may be untrusted: a length that they claim costs no memory before the bytes are there.
// After the first error every read gives 0 or an empty string.
class Input {
 public:
  static constexpr std::uint64_t longest_string = 512U << 20U;  // the default limit of Redis

  explicit Input(const ReadBytes& read) : read_(read) {}

  [[nodiscard]] bool good() const { return error_.empty(); }
  [[nodiscard]] const std::string& error() const { return error_; }
  void fail(const std::string& what);  // the first call counts; it adds the position
  [[nodiscard]] std::uint64_t position() const { return position_; }
  [[nodiscard]] std::uint64_t checksum();  // of all bytes so far
  [[nodiscard]] bool at_end();
  // The bytes that were read ahead and belong to whatever follows.
  [[nodiscard]] std::string unread() const { return {buffer_.data() + at_, filled_ - at_}; }

  std::uint8_t byte();
  template <std::size_t size>
  std::uint64_t little() {
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < size; ++i) {
      value |= std::uint64_t{byte()} << (8 * i);
    }
    return value;
  }
  template <std::size_t size>
  std::uint64_t big() {
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < size; ++i) {
      value = value << 8 | byte();
    }
    return value;
  }
  std::string bytes(std::uint64_t size);
  std::uint64_t length();
  std::string string(std::uint64_t longest = longest_string);
  // True if the error is a string that is longer than its caller allows.
  [[nodiscard]] bool too_long() const { return too_long_; }

 private:
  struct Length {
    std::uint64_t value = 0;
    bool is_encoding = false;  // `value` is the encoding of a string, not a length
  };
  Length length_or_encoding();
  bool allows(std::uint64_t size, std::uint64_t longest);
  bool fill();
  void read(char* to, std::size_t size);

  const ReadBytes& read_;
  std::vector<char> buffer_ = std::vector<char>(64u << 10);
  std::size_t at_ = 0;
  std::size_t filled_ = 0;
  std::size_t summed_ = 0;  // bytes of the buffer that are in the checksum
  std::uint64_t position_ = 0;
  Crc64 crc_;
  std::string error_;
  bool too_long_ = false;
};

}  // namespace starling::rdb
