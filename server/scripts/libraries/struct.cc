// struct.pack(format, values...), struct.unpack(format, bytes[, position]) and struct.size(format).
//
// A format is a row of options. Example: ">I2c0" is a big-endian number of two bytes, then as many
// bytes as it says.
//   b B h H l L T   integers as C's char, short, long and size_t; small letters are signed
//   i I             int; i3 has 3 bytes, at most 32
//   f d             float, double
//   c               one byte of a string; c5 has 5; c0 packs all, and unpacks as many as the last
//                   value says
//   s               a string that ends with a zero byte
//   x               one zero byte, no value
//   < >             little or big endian from here on
//   ! !4            align each number to its size, at most to 8, or at most to 4
#include <bit>
#include <climits>
#include <cmath>
#include <cstdint>
#include <cstring>

#include <lua.hpp>

#include "server/scripts/libraries/libraries.h"

namespace starling::scripts {
namespace {

static_assert(std::endian::native == std::endian::little);

constexpr int max_integer_size = 32;
constexpr std::size_t default_alignment = 8;

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_alphanumeric(char c) {
  return is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

// The bits of an integer that a script passes as a double. Numbers that do not fit give what Redis
// gives on x86-64.
std::uint64_t integer_bits(double value) {
  constexpr double two_to_63 = 9223372036854775808.0;
  if (value >= 2 * two_to_63) {
    return 0;
  }
  if (value >= two_to_63) {
    return static_cast<std::uint64_t>(value);
  }
  if (value >= -two_to_63) {
    return static_cast<std::uint64_t>(static_cast<std::int64_t>(value));
  }
  return std::uint64_t{1} << 63;  // too small, or not a number
}

struct Option {
  char letter = 0;
  bool setting = false;     // it says how to read the options after it
  std::size_t size = 0;     // 0 for settings, s and c0
  std::size_t padding = 0;  // bytes between the last option and this one
};

// Reads a format from left to right and raises a Lua error where it is wrong.
class FormatReader {
 public:
  enum class UnknownLetters : bool { refuse, ignore };

  FormatReader(lua_State* lua, const char* format, UnknownLetters unknown_letters)
      : lua_(lua), next_(format), unknown_letters_(unknown_letters) {}

  bool big_endian() const { return big_endian_; }

  // False at the end. `position` is the number of bytes before the option.
  bool next(std::size_t position, Option& option) {
    if (*next_ == '\0') {
      return false;
    }
    option = {.letter = *next_++};
    read_size(option);
    option.padding = padding(position, option);
    return true;
  }

  // Must follow next() for a setting. Unknown letters count as settings.
  void apply_setting(char letter) {
    switch (letter) {
      case ' ':
        return;
      case '<':
        big_endian_ = false;
        return;
      case '>':
        big_endian_ = true;
        return;
      case '!': {
        const int alignment = read_number(default_alignment);
        if (!std::has_single_bit(static_cast<unsigned>(alignment))) {
          luaL_error(lua_, "alignment %d is not a power of 2", alignment);
        }
        alignment_ = static_cast<std::size_t>(alignment);
        return;
      }
      default:
        if (unknown_letters_ == UnknownLetters::refuse || !is_alphanumeric(letter)) {
          luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", letter));
        }
    }
  }

 private:
  void read_size(Option& option) {
    switch (option.letter) {
      case 'b':
      case 'B':
      case 'x':
        option.size = 1;
        return;
      case 'h':
      case 'H':
        option.size = sizeof(short);
        return;
      case 'l':
      case 'L':
        option.size = sizeof(long);
        return;
      case 'T':
        option.size = sizeof(std::size_t);
        return;
      case 'f':
        option.size = sizeof(float);
        return;
      case 'd':
        option.size = sizeof(double);
        return;
      case 'c':
        option.size = static_cast<std::size_t>(read_number(1));
        return;
      case 's':
        option.size = 0;
        return;
      case 'i':
      case 'I': {
        const int size = read_number(sizeof(int));
        if (size > max_integer_size) {
          luaL_error(lua_, "integral size %d is larger than limit of %d", size, max_integer_size);
        }
        option.size = static_cast<std::size_t>(size);
        return;
      }
      default:
        option.setting = true;
    }
  }

  int read_number(int otherwise) {
    if (!is_digit(*next_)) {
      return otherwise;
    }
    int number = 0;
    for (; is_digit(*next_); ++next_) {
      const int digit = *next_ - '0';
      if (number > (INT_MAX - digit) / 10) {
        luaL_error(lua_, "integral size overflow");
      }
      number = number * 10 + digit;
    }
    return number;
  }

  // The masks are right for sizes that are powers of 2. Redis uses them for i3 too, and so do we.
  std::size_t padding(std::size_t position, const Option& option) const {
    const std::size_t size = option.size < alignment_ ? option.size : alignment_;
    if (size <= 1 || option.letter == 'c') {
      return 0;
    }
    return (size - (position & (size - 1))) & (size - 1);
  }

  lua_State* lua_;
  const char* next_;
  UnknownLetters unknown_letters_;
  std::size_t alignment_ = 1;
  bool big_endian_ = false;
};

void reverse(char* bytes, std::size_t size) {
  for (std::size_t i = 0; i < size / 2; ++i) {
    const char byte = bytes[i];
    bytes[i] = bytes[size - 1 - i];
    bytes[size - 1 - i] = byte;
  }
}

// The upper bytes of an integer with more than 8 are zeros, also below zero.
void add_number(luaL_Buffer& out, const Option& option, double value, bool big_endian) {
  char bytes[max_integer_size] = {};
  if (option.letter == 'd') {
    std::memcpy(bytes, &value, sizeof value);
  } else if (option.letter == 'f') {
    const auto single = static_cast<float>(value);
    std::memcpy(bytes, &single, sizeof single);
  } else {
    const std::uint64_t bits = integer_bits(value);
    std::memcpy(bytes, &bits, sizeof bits);
  }
  if (big_endian) {
    reverse(bytes, option.size);
  }
  luaL_addlstring(&out, bytes, option.size);
}

double read_integer(const Option& option, const char* bytes) {
  std::uint64_t bits = 0;
  std::memcpy(&bits, bytes, option.size < sizeof bits ? option.size : sizeof bits);
  if (option.letter >= 'A' && option.letter <= 'Z') {
    return static_cast<double>(bits);
  }
  // The shift of x86-64, which takes its distance modulo 64: i9 has its sign where i1 has it.
  const std::uint64_t sign_and_above = ~std::uint64_t{0} << ((option.size * 8 - 1) & 63);
  if ((bits & sign_and_above) != 0) {
    bits |= sign_and_above;
  }
  return static_cast<double>(static_cast<std::int64_t>(bits));
}

double read_number(const Option& option, const char* data, bool big_endian) {
  char bytes[max_integer_size];
  std::memcpy(bytes, data, option.size);
  if (big_endian) {
    reverse(bytes, option.size);
  }
  if (option.letter == 'd') {
    double value = 0;
    std::memcpy(&value, bytes, sizeof value);
    return value;
  }
  if (option.letter == 'f') {
    float value = 0;
    std::memcpy(&value, bytes, sizeof value);
    return value;
  }
  return read_integer(option, bytes);
}

int pack_struct(lua_State* lua) {
  FormatReader format(lua, luaL_checkstring(lua, 1), FormatReader::UnknownLetters::refuse);
  lua_pushnil(lua);  // stands for a missing argument; the buffer's own strings follow
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  std::size_t position = 0;
  int argument = 2;
  for (Option option; format.next(position, option);) {
    if (option.setting) {
      format.apply_setting(option.letter);
      continue;
    }
    for (std::size_t i = 0; i < option.padding; ++i) {
      luaL_addchar(&out, '\0');
    }
    switch (option.letter) {
      case 'x':
        luaL_addchar(&out, '\0');
        break;
      case 'c':
      case 's': {
        std::size_t length = 0;
        const char* text = luaL_checklstring(lua, argument++, &length);
        if (option.size == 0) {
          option.size = length;
        }
        // The message names the argument that follows the string, as in Redis.
        luaL_argcheck(lua, length >= option.size, argument, "string too short");
        luaL_addlstring(&out, text, option.size);
        if (option.letter == 's') {
          luaL_addchar(&out, '\0');
          ++option.size;
        }
        break;
      }
      default:
        add_number(out, option, luaL_checknumber(lua, argument++), format.big_endian());
    }
    position += option.padding + option.size;
  }
  luaL_pushresult(&out);
  return 1;
}

// c0 takes the value before it away and has its size.
std::size_t take_size(lua_State* lua, int values) {
  if (values == 0 || !lua_isnumber(lua, -1)) {
    luaL_error(lua, "format 'c0' needs a previous size");
  }
  const std::uint64_t size = integer_bits(lua_tonumber(lua, -1));
  lua_pop(lua, 1);
  return size;
}

int unpack_struct(lua_State* lua) {
  FormatReader format(lua, luaL_checkstring(lua, 1), FormatReader::UnknownLetters::refuse);
  std::size_t size = 0;
  const char* data = luaL_checklstring(lua, 2, &size);
  const lua_Integer first = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, first != 0, 3, "offset must be 1 or greater");
  std::size_t position = static_cast<std::size_t>(first) - 1;
  lua_settop(lua, 2);
  const auto check_size = [&](std::size_t wanted) {
    luaL_argcheck(lua, wanted <= size && position <= size - wanted, 2, "data string too short");
  };
  int values = 0;
  for (Option option; format.next(position, option);) {
    position += option.padding;
    check_size(option.size);
    luaL_checkstack(lua, 2, "too many results");
    if (option.setting) {
      format.apply_setting(option.letter);
      continue;
    }
    switch (option.letter) {
      case 'x':
        break;
      case 'c':
        if (option.size == 0) {
          option.size = take_size(lua, values--);
          check_size(option.size);
        }
        lua_pushlstring(lua, data + position, option.size);
        ++values;
        break;
      case 's': {
        const void* end = std::memchr(data + position, '\0', size - position);
        if (end == nullptr) {
          return luaL_error(lua, "unfinished string in data");
        }
        const auto length =
            static_cast<std::size_t>(static_cast<const char*>(end) - (data + position));
        lua_pushlstring(lua, data + position, length);
        option.size = length + 1;
        ++values;
        break;
      }
      default:
        lua_pushnumber(lua, read_number(option, data + position, format.big_endian()));
        ++values;
    }
    position += option.size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(position + 1));
  return values + 1;
}

int size_of_struct(lua_State* lua) {
  FormatReader format(lua, luaL_checkstring(lua, 1), FormatReader::UnknownLetters::ignore);
  std::size_t position = 0;
  for (Option option; format.next(position, option);) {
    if (option.setting) {
      format.apply_setting(option.letter);
      continue;
    }
    luaL_argcheck(lua, option.letter != 's', 1, "option 's' has no fixed size");
    luaL_argcheck(lua, option.letter != 'c' || option.size != 0, 1,
                  "option 'c0' has no fixed size");
    position += option.padding + option.size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(position));
  return 1;
}

}  // namespace

int open_struct(lua_State* lua) {
  lua_createtable(lua, 0, 3);
  lua_pushcfunction(lua, pack_struct);
  lua_setfield(lua, -2, "pack");
  lua_pushcfunction(lua, unpack_struct);
  lua_setfield(lua, -2, "unpack");
  lua_pushcfunction(lua, size_of_struct);
  lua_setfield(lua, -2, "size");
  return 1;
}

}  // namespace starling::scripts
