#include "wire/rdb/json_cbor.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>

#include "crdt/json/value.h"
#include "wire/rdb/input.h"

namespace starling::rdb {
namespace {

enum class CborNumber : std::uint8_t { unsigned_integer, signed_integer, ieee_float, bfloat };

struct TypedArray {
  std::uint64_t tag;
  CborNumber number;
  std::size_t width;
};

// RedisJSON writes only little-endian arrays. The tag of bfloat16 is its own.
constexpr auto typed_arrays = std::to_array<TypedArray>({
    {64, CborNumber::unsigned_integer, 1},
    {69, CborNumber::unsigned_integer, 2},
    {70, CborNumber::unsigned_integer, 4},
    {71, CborNumber::unsigned_integer, 8},
    {72, CborNumber::signed_integer, 1},
    {77, CborNumber::signed_integer, 2},
    {78, CborNumber::signed_integer, 4},
    {79, CborNumber::signed_integer, 8},
    {84, CborNumber::ieee_float, 2},
    {85, CborNumber::ieee_float, 4},
    {86, CborNumber::ieee_float, 8},
    {0x10000, CborNumber::bfloat, 2},
});

double value_of_half(std::uint64_t bits) {
  const auto exponent = static_cast<int>(bits >> 10 & 0x1F);
  const auto fraction = static_cast<double>(bits & 0x3FF);
  const double size = exponent == 0      ? std::ldexp(fraction, -24)
                      : exponent == 0x1F ? std::numeric_limits<double>::infinity()
                                         : std::ldexp(fraction + 1024, exponent - 25);
  return (bits & 0x8000) != 0 ? -size : size;
}

// JSON has no infinity and no NaN. RedisJSON reads them as null.
std::string text_of_float_bits(std::uint64_t bits, std::size_t width) {
  const double value =
      width == 2   ? value_of_half(bits)
      : width == 4 ? static_cast<double>(std::bit_cast<float>(static_cast<std::uint32_t>(bits)))
                   : std::bit_cast<double>(bits);
  return std::isfinite(value) ? json::text_of(value) : "null";
}

std::string text_of_typed_element(const TypedArray& array, std::string_view bytes) {
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < array.width; ++i) {
    bits |= std::uint64_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
  }
  const std::size_t unused = 64 - 8 * array.width;
  switch (array.number) {
    case CborNumber::unsigned_integer:
      return std::to_string(bits);
    case CborNumber::signed_integer:
      return std::to_string(static_cast<std::int64_t>(bits << unused) >> unused);
    case CborNumber::bfloat:
      return text_of_float_bits(bits << 16, 4);
    case CborNumber::ieee_float:
      break;
  }
  return text_of_float_bits(bits, array.width);
}

// Each function returns false or nullopt for bytes that RedisJSON does not write, such as an item
// of indefinite length.
class CborConverter {
 public:
  explicit CborConverter(std::string_view bytes) : rest_(bytes) {}

  std::optional<std::string> document() {
    return value(0) && rest_.empty() ? std::optional(out_.take()) : std::nullopt;
  }

 private:
  enum class Major : std::uint8_t { positive, negative, bytes, text, array, map, tag, simple };
  struct Head {
    Major major;
    std::uint64_t argument;
    std::size_t width;  // of the argument; 0 if it is part of the first byte
  };

  std::optional<std::string_view> take(std::uint64_t size) {
    if (size > rest_.size()) {
      return std::nullopt;
    }
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  std::optional<Head> head() {
    const auto first = take(1);
    if (!first) {
      return std::nullopt;
    }
    const unsigned byte = static_cast<unsigned char>(first->front());
    const unsigned info = byte & 0x1F;
    const auto major = static_cast<Major>(byte >> 5);
    if (info < 24) {
      return Head{major, info, 0};
    }
    const auto digits = info <= 27 ? take(1U << (info - 24)) : std::nullopt;
    if (!digits) {
      return std::nullopt;
    }
    std::uint64_t argument = 0;
    for (const char digit : *digits) {
      argument = argument << 8 | static_cast<unsigned char>(digit);
    }
    return Head{major, argument, digits->size()};
  }

  std::optional<std::string_view> string(Major major) {
    const auto item = head();
    return item && item->major == major ? take(item->argument) : std::nullopt;
  }

  bool scalar(std::string_view text) {
    out_.scalar(text);
    return !out_.is_full();
  }

  // `depth`: the containers around the value.
  bool value(std::size_t depth) {
    const auto item = head();
    if (!item) {
      return false;
    }
    switch (item->major) {
      case Major::positive:
        return scalar(std::to_string(item->argument));
      case Major::negative:
        return item->argument <= INT64_MAX &&
               scalar(std::to_string(-1 - static_cast<std::int64_t>(item->argument)));
      case Major::text: {
        const auto text = take(item->argument);
        return text && scalar('"' + json::escape(*text) + '"');
      }
      case Major::array:
        return container(json::Kind::array, item->argument, depth);
      case Major::map:
        return container(json::Kind::object, item->argument, depth);
      case Major::tag:
        return depth < json::max_depth && typed_array(item->argument);
      case Major::simple:
        return simple(*item);
      case Major::bytes:
        break;
    }
    return false;
  }

  bool simple(const Head& item) {
    constexpr std::uint64_t first_word = 20;
    constexpr auto words = std::to_array<std::string_view>({"false", "true", "null"});
    if (item.width >= 2) {
      return scalar(text_of_float_bits(item.argument, item.width));
    }
    return item.argument >= first_word && item.argument < first_word + words.size() &&
           scalar(words[item.argument - first_word]);
  }

  bool container(json::Kind kind, std::uint64_t size, std::size_t depth) {
    if (depth >= json::max_depth) {
      return false;
    }
    out_.open(kind);
    for (; size > 0; --size) {
      if (kind == json::Kind::array) {
        out_.element();
      } else if (const auto name = string(Major::text)) {
        out_.member(json::escape(*name));
      } else {
        return false;
      }
      if (!value(depth + 1)) {
        return false;
      }
    }
    out_.close(kind);
    return !out_.is_full();
  }

  bool typed_array(std::uint64_t tag) {
    const auto* const array = std::ranges::find(typed_arrays, tag, &TypedArray::tag);
    const auto bytes = string(Major::bytes);
    if (array == typed_arrays.end() || !bytes || bytes->size() % array->width != 0) {
      return false;
    }
    out_.open(json::Kind::array);
    for (std::size_t at = 0; at < bytes->size() && !out_.is_full(); at += array->width) {
      out_.element();
      out_.scalar(text_of_typed_element(*array, bytes->substr(at)));
    }
    out_.close(json::Kind::array);
    return !out_.is_full();
  }

  std::string_view rest_;
  json::TextWriter out_{{}, Input::longest_string};
};

}  // namespace

std::optional<std::string> json_text_of_cbor(std::string_view bytes) {
  return CborConverter(bytes).document();
}

}  // namespace starling::rdb
