#include "wire/rdb/packed_values.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <iterator>
#include <system_error>
#include <utility>

namespace starling::rdb {
namespace {

// Reads bytes from the front. A read past the end returns 0, as do all reads after it, and `good`
// is then false.
class Bytes {
 public:
  explicit Bytes(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool good() const { return good_; }
  [[nodiscard]] bool done() const { return good_ && rest_.empty(); }
  [[nodiscard]] std::size_t left() const { return rest_.size(); }

  std::uint8_t byte() { return static_cast<std::uint8_t>(little<1>()); }

  template <std::size_t size>
  std::uint64_t little() {
    const std::string_view bytes = take(size);
    std::uint64_t value = 0;
    for (std::size_t i = bytes.size(); i > 0; --i) {
      value = value << 8 | static_cast<std::uint8_t>(bytes[i - 1]);
    }
    return value;
  }
  template <std::size_t size>
  std::uint64_t big() {
    std::uint64_t value = 0;
    for (const char byte : take(size)) {
      value = value << 8 | static_cast<std::uint8_t>(byte);
    }
    return value;
  }
  // Reads a signed little-endian integer of `size` bytes and returns it as decimal text.
  template <std::size_t size>
  std::string integer() {
    constexpr unsigned above = 64 - 8 * size;
    return std::to_string(static_cast<std::int64_t>(little<size>() << above) >> above);
  }
  std::string_view take(std::uint64_t size) {
    if (!good_ || size > rest_.size()) {
      good_ = false;
      return {};
    }
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }
  std::string text(std::uint64_t size) { return std::string(take(size)); }

 private:
  std::string_view rest_;
  bool good_ = true;
};

constexpr std::uint8_t end_byte = 0xFF;  // of a ziplist and of a listpack

std::string ziplist_entry(Bytes& in) {
  if (in.byte() == 0xFE) {  // skip the length of the previous entry, used to iterate backwards
    (void)in.little<4>();
  }
  const std::uint8_t head = in.byte();
  switch (head >> 6) {
    case 0:
      return in.text(head);
    case 1:
      return in.text(std::uint64_t{head & 0x3Fu} << 8 | in.byte());
    case 2:
      return in.text(in.big<4>());
    default:
      break;
  }
  switch (head) {
    case 0xC0:
      return in.integer<2>();
    case 0xD0:
      return in.integer<4>();
    case 0xE0:
      return in.integer<8>();
    case 0xF0:
      return in.integer<3>();
    case 0xFE:
      return in.integer<1>();
    default:
      if (head > 0xF0 && head < 0xFE) {
        return std::to_string(head - 0xF1);
      }
      (void)in.take(in.left() + 1);  // invalid head: read past the end to mark the input as bad
      return {};
  }
}

std::string listpack_value(Bytes& in) {
  const std::uint8_t head = in.byte();
  if (head < 0x80) {
    return std::to_string(head);
  }
  if (head < 0xC0) {
    return in.text(head & 0x3F);
  }
  if (head < 0xE0) {
    constexpr int sign = 1 << 12;
    const int value = (head & 0x1F) << 8 | in.byte();
    return std::to_string(value < sign ? value : value - 2 * sign);
  }
  if (head < 0xF0) {
    return in.text(std::uint64_t{head & 0x0Fu} << 8 | in.byte());
  }
  switch (head) {
    case 0xF0:
      return in.text(in.little<4>());
    case 0xF1:
      return in.integer<2>();
    case 0xF2:
      return in.integer<3>();
    case 0xF3:
      return in.integer<4>();
    case 0xF4:
      return in.integer<8>();
    default:
      (void)in.take(in.left() + 1);
      return {};
  }
}

// Each listpack entry ends with its own length, to iterate backwards. This returns the size of that
// field. It has 7 bits a byte, but the largest number of two, three and four bytes takes one more.
std::size_t bytes_of_length(std::size_t length) {
  if (length <= 127) {
    return 1;
  }
  return length < 16'383 ? 2 : length < 2'097'151 ? 3 : length < 268'435'455 ? 4 : 5;
}

std::string listpack_entry(Bytes& in) {
  const std::size_t before = in.left();
  std::string value = listpack_value(in);
  (void)in.take(bytes_of_length(before - in.left()));
  return value;
}

// The number of entries comes first. It is valid only if it is small.
template <typename Entry>
Items entries(Bytes in, const Entry& entry) {
  const std::size_t claimed = in.little<2>();
  std::vector<std::string> items;
  items.reserve(std::min(claimed, in.left()));
  while (in.good() && in.left() > 1) {
    items.push_back(entry(in));
  }
  return in.byte() == end_byte && in.done() ? Items(std::move(items)) : std::nullopt;
}

}  // namespace

Items read_ziplist(std::string_view bytes) {
  Bytes in(bytes);
  const std::uint64_t size = in.little<4>();
  (void)in.little<4>();  // the offset of the last entry
  return size == bytes.size() ? entries(in, ziplist_entry) : std::nullopt;
}

Items read_listpack(std::string_view bytes) {
  Bytes in(bytes);
  const std::uint64_t size = in.little<4>();
  return size == bytes.size() ? entries(in, listpack_entry) : std::nullopt;
}

Items read_intset(std::string_view bytes) {
  Bytes in(bytes);
  const std::uint64_t width = in.little<4>();
  const std::uint64_t count = in.little<4>();
  if (!in.good() || (width != 2 && width != 4 && width != 8) || in.left() != count * width) {
    return std::nullopt;
  }
  std::vector<std::string> items;
  items.reserve(count);
  while (in.left() > 0) {
    items.push_back(width == 2 ? in.integer<2>() : width == 4 ? in.integer<4>() : in.integer<8>());
  }
  return items;
}

// A count, then field, value, …, each after its length; a value may have unused bytes behind it.
Items read_zipmap(std::string_view bytes) {
  Bytes in(bytes);
  (void)in.byte();  // the number of fields, valid only if it is small
  std::vector<std::string> items;
  while (in.good() && in.left() > 1) {
    const std::uint8_t head = in.byte();
    constexpr std::uint8_t long_form = 253;
    if (head > long_form) {
      return std::nullopt;
    }
    const std::uint64_t size = head < long_form ? head : in.little<4>();
    const bool is_value = items.size() % 2 != 0;
    const std::uint8_t unused = is_value ? in.byte() : 0;
    items.push_back(in.text(size));
    (void)in.take(unused);
  }
  return in.byte() == end_byte && in.done() ? Items(std::move(items)) : std::nullopt;
}

namespace {

// Takes one item of a listpack after the other. Reads nothing behind the last one.
class ItemReader {
 public:
  explicit ItemReader(std::vector<std::string>& items) : items_(items) {}

  [[nodiscard]] bool good() const { return good_; }
  [[nodiscard]] bool done() const { return next_ == items_.size(); }
  std::string text() {
    good_ = good_ && next_ < items_.size();
    return good_ ? std::move(items_[next_++]) : std::string();
  }
  std::uint64_t number() {  // negative differences wrap around
    const std::string digits = text();
    std::int64_t value = 0;
    const char* const end = digits.data() + digits.size();
    const auto read = std::from_chars(digits.data(), end, value);
    good_ = good_ && read.ec == std::errc() && read.ptr == end;
    return static_cast<std::uint64_t>(value);
  }

 private:
  std::vector<std::string>& items_;
  std::size_t next_ = 0;
  bool good_ = true;
};

}  // namespace

// Entries with the same field names as the first one have only their values.
Items read_stream_node(std::string_view first_id, std::string_view listpack) {
  constexpr std::uint64_t is_deleted = 1;
  constexpr std::uint64_t has_same_names = 2;
  auto items = read_listpack(listpack);
  Bytes id(first_id);
  const std::uint64_t first_ms = id.big<8>();
  const std::uint64_t first_seq = id.big<8>();
  if (!items || !id.done()) {
    return std::nullopt;
  }
  ItemReader in(*items);
  (void)in.number();  // entries
  (void)in.number();  // deleted ones among them
  std::vector<std::string> names;
  for (std::uint64_t left = in.number(); left > 0 && in.good(); --left) {
    names.push_back(in.text());
  }
  (void)in.number();  // the end of the names
  std::vector<std::string> entries;
  while (in.good() && !in.done()) {
    const std::uint64_t flags = in.number();
    const std::uint64_t ms = first_ms + in.number();
    const std::uint64_t seq = first_seq + in.number();
    const bool same = (flags & has_same_names) != 0;
    const std::uint64_t fields = same ? names.size() : in.number();
    std::vector<std::string> words;
    for (std::uint64_t i = 0; i < fields && in.good(); ++i) {
      words.push_back(same ? names[i] : in.text());
      words.push_back(in.text());
    }
    (void)in.number();  // the number of items, to read backwards
    if ((flags & is_deleted) == 0) {
      entries.push_back(std::to_string(ms) + "-" + std::to_string(seq));
      entries.push_back(std::to_string(words.size()));
      std::ranges::move(words, std::back_inserter(entries));
    }
  }
  return in.good() ? Items(std::move(entries)) : std::nullopt;
}

std::optional<std::string> read_lzf(std::string_view packed, std::uint64_t size) {
  constexpr std::uint64_t max_from_three = 264;
  if (size > (packed.size() / 3 + 1) * max_from_three) {
    return std::nullopt;
  }
  Bytes in(packed);
  std::string out;
  out.reserve(size);
  while (in.good() && in.left() > 0) {
    const std::uint8_t control = in.byte();
    if (control < 32) {
      out += in.take(std::uint64_t{control} + 1);
      continue;
    }
    std::size_t length = control >> 5;
    length += 2 + (length == 7 ? in.byte() : 0);
    const std::size_t distance = (std::size_t{control & 0x1Fu} << 8 | in.byte()) + 1;
    if (distance > out.size() || out.size() + length > size) {
      return std::nullopt;
    }
    // Source and target may overlap. Then the bytes repeat, and each round doubles them.
    for (const std::size_t from = out.size() - distance; length > 0;) {
      const std::size_t part = std::min(length, out.size() - from);
      out.append(out, from, part);
      length -= part;
    }
  }
  return in.good() && out.size() == size ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace starling::rdb
