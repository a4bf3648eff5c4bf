#include "wire/rdb/input.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "wire/rdb/packed_values.h"

namespace starling::rdb {

void Input::fail(const std::string& what) {
  if (error_.empty()) {
    error_ = "at byte " + std::to_string(position_) + ": " + what;
  }
}

std::uint64_t Input::checksum() {
  crc_.add({buffer_.data() + summed_, at_ - summed_});
  summed_ = at_;
  return crc_.value();
}

bool Input::fill() {
  (void)checksum();
  at_ = 0;
  summed_ = 0;
  filled_ = read_(buffer_.data(), buffer_.size());
  return filled_ > 0;
}

bool Input::at_end() { return at_ == filled_ && !fill(); }

void Input::read(char* to, std::size_t size) {
  while (size > 0 && good()) {
    if (at_ == filled_ && !fill()) {
      fail("the data ends here, in the middle");
      break;
    }
    const std::size_t part = std::min(size, filled_ - at_);
    std::memcpy(to, buffer_.data() + at_, part);
    at_ += part;
    position_ += part;
    to += part;
    size -= part;
  }
  std::memset(to, 0, size);
}

std::uint8_t Input::byte() {
  if (at_ < filled_ && good()) {
    ++position_;
    return static_cast<std::uint8_t>(buffer_[at_++]);
  }
  char byte = 0;
  read(&byte, 1);
  return static_cast<std::uint8_t>(byte);
}

bool Input::allows(std::uint64_t size, std::uint64_t longest) {
  if (good() && size > longest) {
    too_long_ = true;
    fail("a string claims to have " + std::to_string(size) + " bytes");
  }
  return good();
}

// Grows the string as bytes arrive, so that a false `size` cannot exhaust memory.
std::string Input::bytes(std::uint64_t size) {
  if (size <= filled_ - at_ && good()) {
    position_ += size;
    return {buffer_.data() + std::exchange(at_, at_ + size), size};
  }
  constexpr std::uint64_t step = 1u << 20;
  std::string bytes;
  while (bytes.size() < size && allows(size, longest_string)) {
    const std::size_t before = bytes.size();
    bytes.resize(before + std::min(step, size - before));
    read(bytes.data() + before, bytes.size() - before);
  }
  return bytes;
}

Input::Length Input::length_or_encoding() {
  const std::uint8_t head = byte();
  switch (head >> 6) {
    case 0:
      return {head & 0x3Fu};
    case 1:
      return {std::uint64_t{head & 0x3Fu} << 8 | byte()};
    case 3:
      return {head & 0x3Fu, true};
    default:
      break;
  }
  if (head == 0x80) {
    return {big<4>()};
  }
  if (head == 0x81) {
    return {big<8>()};
  }
  fail("invalid length encoding");
  return {};
}

std::uint64_t Input::length() {
  const Length length = length_or_encoding();
  if (length.is_encoding) {
    fail("a length was expected");
    return 0;
  }
  return length.value;
}

std::string Input::string(std::uint64_t longest) {
  const Length length = length_or_encoding();
  if (!length.is_encoding) {
    return allows(length.value, longest) ? bytes(length.value) : "";
  }
  switch (length.value) {
    case 0:
      return std::to_string(static_cast<std::int8_t>(little<1>()));
    case 1:
      return std::to_string(static_cast<std::int16_t>(little<2>()));
    case 2:
      return std::to_string(static_cast<std::int32_t>(little<4>()));
    case 3: {
      const std::uint64_t packed = this->length();
      const std::uint64_t size = this->length();
      const std::string from = bytes(packed);
      auto text = allows(size, longest) ? read_lzf(from, size) : std::nullopt;
      if (!text) {
        fail("a compressed string is corrupt");
      }
      return std::move(text).value_or("");
    }
    default:
      fail("unknown string encoding");
      return {};
  }
}

}  // namespace starling::rdb
