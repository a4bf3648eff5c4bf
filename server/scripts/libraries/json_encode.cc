#include <charconv>
#include <climits>
#include <cmath>
#include <cstdint>
#include <string_view>

#include <lua.hpp>

#include "common/text/hex.h"
#include "server/scripts/libraries/json.h"
#include "server/scripts/libraries/output.h"

namespace starling::scripts {
namespace {

class Encoder {
 public:
  Encoder(lua_State* lua, const JsonSettings& settings)
      : lua_(lua), settings_(settings), out_(lua) {}

  // Replaces the value on top of the stack by its JSON.
  void encode() {
    add_value(0);
    out_.push_string();
  }

 private:
  // Adds the value on top of the stack and leaves it there. `depth` counts the tables around it.
  void add_value(int depth) {
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        return add_string(-1);
      case LUA_TNUMBER:
        return add_number(lua_tonumber(lua_, -1));
      case LUA_TBOOLEAN:
        return add(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
      case LUA_TTABLE:
        return add_table(depth + 1);
      case LUA_TNIL:
        return add("null");
      case LUA_TLIGHTUSERDATA:
        if (lua_touserdata(lua_, -1) == nullptr) {  // cjson.null
          return add("null");
        }
        [[fallthrough]];
      default:
        refuse(-1, "type not supported");
    }
  }

  void add(std::string_view text) { out_.add(text.data(), text.size()); }

  void refuse(int index, const char* reason) {
    luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index), reason);
  }

  void add_string(int index) {
    std::size_t size = 0;
    const char* text = lua_tolstring(lua_, index, &size);
    out_.add('"');
    std::size_t plain = 0;  // where the bytes begin that need no escape and are not written yet
    for (std::size_t i = 0; i < size; ++i) {
      const auto byte = static_cast<unsigned char>(text[i]);
      if (byte >= ' ' && byte != '"' && byte != '/' && byte != '\\' && byte != 0x7f) {
        continue;
      }
      out_.add(text + plain, i - plain);
      add_escape(byte);
      plain = i + 1;
    }
    out_.add(text + plain, size - plain);
    out_.add('"');
  }

  void add_escape(unsigned char byte) {
    constexpr std::string_view bytes = "\"/\\\b\t\n\f\r";
    constexpr std::string_view letters = "\"/\\btnfr";
    const std::size_t known = bytes.find(static_cast<char>(byte));
    if (known != std::string_view::npos) {
      out_.add('\\');
      return out_.add(letters[known]);
    }
    add("\\u00");
    out_.add(hex_digits[byte >> 4]);
    out_.add(hex_digits[byte & 0xf]);
  }

  void add_number(double value) {
    if (!std::isfinite(value)) {
      return add_invalid_number(value);
    }
    char text[32];
    const auto [end, error] =
        std::to_chars(text, text + sizeof text, value, std::chars_format::general,
                      settings_.encode_number_precision);
    out_.add(text, static_cast<std::size_t>(end - text));
  }

  void add_invalid_number(double value) {
    switch (static_cast<InvalidNumbers>(settings_.encode_invalid_numbers)) {
      case InvalidNumbers::refuse:
        luaL_error(lua_, "Cannot serialise number: must not be NaN or Inf");
        break;
      case InvalidNumbers::write_null:
        return add("null");
      case InvalidNumbers::write:
        add(std::isnan(value) ? "nan" : value > 0 ? "inf" : "-inf");
    }
  }

  void add_table(int depth) {
    if (depth > settings_.encode_max_depth || lua_checkstack(lua_, 2) == 0) {
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    const int length = array_length();
    if (length > 0) {
      add_array(length, depth);
    } else {
      add_object(depth);
    }
  }

  // Above 0 if the table is an array: all keys are positive integers, and not too many are missing.
  int array_length() {
    int elements = 0;
    int length = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (key < 1 || std::floor(key) != key) {
        lua_pop(lua_, 2);
        return 0;
      }
      if (key > length) {
        length = key <= INT_MAX ? static_cast<int>(key) : INT_MIN;  // as x86-64 does for Redis
      }
      ++elements;
    }
    return is_sparse(length, elements) ? 0 : length;
  }

  bool is_sparse(int length, std::int64_t elements) {
    const int ratio = settings_.encode_sparse_ratio;
    if (ratio == 0 || length <= elements * ratio || length <= settings_.encode_sparse_safe) {
      return false;
    }
    if (settings_.encode_sparse_convert == 0) {
      refuse(-1, "excessively sparse array");
    }
    return true;
  }

  void add_array(int length, int depth) {
    out_.add('[');
    for (int i = 1;; ++i) {
      lua_rawgeti(lua_, -1, i);
      add_value(depth);
      lua_pop(lua_, 1);
      if (i == length) {
        break;
      }
      out_.add(',');
    }
    out_.add(']');
  }

  void add_object(int depth) {
    out_.add('{');
    bool first = true;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      if (!first) {
        out_.add(',');
      }
      first = false;
      add_key();
      add_value(depth);
    }
    out_.add('}');
  }

  // The key is below the value.
  void add_key() {
    switch (lua_type(lua_, -2)) {
      case LUA_TSTRING:
        add_string(-2);
        return out_.add(':');
      case LUA_TNUMBER:
        out_.add('"');
        add_number(lua_tonumber(lua_, -2));
        return add("\":");
      default:
        refuse(-2, "table key must be a number or string");
    }
  }

  lua_State* lua_;
  const JsonSettings& settings_;
  Output out_;
};

}  // namespace

int encode_json(lua_State* lua, const JsonSettings& settings) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  Encoder(lua, settings).encode();
  return 1;
}

}  // namespace starling::scripts
