// cmsgpack.pack(values...) and three ways to unpack: unpack(bytes), unpack_one(bytes[, offset]) and
// unpack_limit(bytes, limit[, offset]).
//
// The format is that of https://github.com/msgpack/msgpack/blob/master/spec.md without bin and ext.
//   cmsgpack.pack({1, 2}, {a = 0.5}) is 92 01 02 81 a1 61 ca 3f 00 00 00
//
// A table whose keys are 1, 2, ... n is an array; any other table is a map. Numbers take the
// shortest form that keeps their value. A table inside of 16 others becomes nil, and so does a
// value for which MessagePack has no type.
#include <bit>
#include <cmath>
#include <cstdint>
#include <cstring>

#include <lua.hpp>

#include "server/scripts/libraries/libraries.h"
#include "server/scripts/libraries/output.h"

namespace starling::scripts {
namespace {

constexpr int max_nesting = 16;

constexpr const char* many_values =
    "too many return values at once; use unpack_one or unpack_limit instead.";

// Adds the marker, then the lowest `size` bytes of the number, the highest of them first.
void add(Output& out, std::uint8_t marker, std::uint64_t number = 0, std::size_t size = 0) {
  char bytes[9] = {static_cast<char>(marker)};
  for (std::size_t i = size; i > 0; --i) {
    bytes[i] = static_cast<char>(number & 0xff);
    number >>= 8;
  }
  out.add(bytes, size + 1);
}

bool is_integer(double value) {
  constexpr double two_to_63 = 9223372036854775808.0;
  return value >= -two_to_63 && value < two_to_63 && std::trunc(value) == value;
}

void pack_integer(Output& out, std::int64_t value) {
  const auto bits = static_cast<std::uint64_t>(value);
  if (value >= -32 && value <= 0x7f) {
    add(out, static_cast<std::uint8_t>(bits));
  } else if (value >= 0) {
    if (value <= 0xff) {
      add(out, 0xcc, bits, 1);
    } else if (value <= 0xffff) {
      add(out, 0xcd, bits, 2);
    } else if (value <= 0xffffffff) {
      add(out, 0xce, bits, 4);
    } else {
      add(out, 0xcf, bits, 8);
    }
  } else if (value >= INT8_MIN) {
    add(out, 0xd0, bits, 1);
  } else if (value >= INT16_MIN) {
    add(out, 0xd1, bits, 2);
  } else if (value >= INT32_MIN) {
    add(out, 0xd2, bits, 4);
  } else {
    add(out, 0xd3, bits, 8);
  }
}

void pack_number(Output& out, double value) {
  if (is_integer(value)) {
    return pack_integer(out, static_cast<std::int64_t>(value));
  }
  const auto single = static_cast<float>(value);
  if (static_cast<double>(single) == value) {
    return add(out, 0xca, std::bit_cast<std::uint32_t>(single), 4);
  }
  add(out, 0xcb, std::bit_cast<std::uint64_t>(value), 8);
}

void pack_string(Output& out, const char* text, std::size_t size) {
  if (size <= 31) {
    add(out, static_cast<std::uint8_t>(0xa0 | size));
  } else if (size <= 0xff) {
    add(out, 0xd9, size, 1);
  } else if (size <= 0xffff) {
    add(out, 0xda, size, 2);
  } else {
    add(out, 0xdb, size, 4);  // the output refuses more than 64 MB
  }
  out.add(text, size);
}

struct TableShape {
  std::size_t pairs = 0;
  bool array = false;
};

TableShape shape_of(lua_State* lua, int table) {
  std::size_t pairs = 0;
  double largest_key = 0;
  bool array = true;
  for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_pop(lua, 1)) {
    ++pairs;
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    array = array && key >= 1 && is_integer(key);
    largest_key = key > largest_key ? key : largest_key;
  }
  return {pairs, array && largest_key == static_cast<double>(pairs)};
}

void pack_value(lua_State* lua, Output& out, int nesting);

void pack_table(lua_State* lua, Output& out, int nesting) {
  luaL_checkstack(lua, 4, "in function pack");
  const int table = lua_gettop(lua);
  const TableShape shape = shape_of(lua, table);
  if (shape.pairs <= 15) {
    add(out, static_cast<std::uint8_t>((shape.array ? 0x90 : 0x80) | shape.pairs));
  } else if (shape.pairs <= 0xffff) {
    add(out, shape.array ? 0xdc : 0xde, shape.pairs, 2);
  } else {
    add(out, shape.array ? 0xdd : 0xdf, shape.pairs, 4);
  }
  if (shape.array) {
    for (std::size_t i = 1; i <= shape.pairs; ++i) {
      lua_pushnumber(lua, static_cast<double>(i));
      lua_rawget(lua, table);
      pack_value(lua, out, nesting + 1);
    }
    return;
  }
  for (lua_pushnil(lua); lua_next(lua, table) != 0;) {
    lua_pushvalue(lua, -2);
    pack_value(lua, out, nesting + 1);
    pack_value(lua, out, nesting + 1);
  }
}

// Takes the value from the top of the stack.
void pack_value(lua_State* lua, Output& out, int nesting) {
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING: {
      std::size_t size = 0;
      const char* text = lua_tolstring(lua, -1, &size);
      pack_string(out, text, size);
      break;
    }
    case LUA_TBOOLEAN:
      add(out, lua_toboolean(lua, -1) != 0 ? 0xc3 : 0xc2);
      break;
    case LUA_TNUMBER:
      pack_number(out, lua_tonumber(lua, -1));
      break;
    case LUA_TTABLE:
      if (nesting < max_nesting) {
        pack_table(lua, out, nesting);
        break;
      }
      [[fallthrough]];
    default:
      add(out, 0xc0);
  }
  lua_pop(lua, 1);
}

int pack_values(lua_State* lua) {
  const int arguments = lua_gettop(lua);
  if (arguments == 0) {
    return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  }
  if (lua_checkstack(lua, arguments) == 0) {
    return luaL_argerror(lua, 0, "Too many arguments for MessagePack pack.");
  }
  Output out(lua);
  for (int i = 1; i <= arguments; ++i) {
    lua_pushvalue(lua, 1 + i);  // 1 is the output's
    pack_value(lua, out, 0);
  }
  out.push_string();
  return 1;
}

// Bytes that are still to be unpacked. They belong to a string on the stack.
class Input {
 public:
  Input(lua_State* lua, const char* data, std::size_t size) : lua_(lua), next_(data), left_(size) {}

  std::size_t left() const { return left_; }

  const char* take(std::size_t size) {
    if (size > left_) {
      luaL_error(lua_, "Missing bytes in input.");
    }
    const char* bytes = next_;
    next_ += size;
    left_ -= size;
    return bytes;
  }

  std::uint64_t take_number(std::size_t size) {
    const char* bytes = take(size);
    std::uint64_t number = 0;
    for (std::size_t i = 0; i < size; ++i) {
      number = number << 8 | static_cast<std::uint8_t>(bytes[i]);
    }
    return number;
  }

 private:
  lua_State* lua_;
  const char* next_;
  std::size_t left_;
};

void unpack_value(lua_State* lua, Input& in);

void unpack_array(lua_State* lua, Input& in, std::uint64_t size) {
  lua_newtable(lua);  // the size is a claim, so nothing is allocated for it
  luaL_checkstack(lua, 1, "in function mp_decode_to_lua_array");
  for (std::uint64_t i = 1; i <= size; ++i) {
    lua_pushnumber(lua, static_cast<double>(i));
    unpack_value(lua, in);
    lua_rawset(lua, -3);
  }
}

void unpack_map(lua_State* lua, Input& in, std::uint64_t size) {
  lua_newtable(lua);
  for (std::uint64_t i = 0; i < size; ++i) {
    unpack_value(lua, in);
    unpack_value(lua, in);
    lua_rawset(lua, -3);
  }
}

void unpack_string(lua_State* lua, Input& in, std::size_t size) {
  lua_pushlstring(lua, in.take(size), size);
}

// Pushes one value.
void unpack_value(lua_State* lua, Input& in) {
  luaL_checkstack(lua, 1, many_values);
  const auto marker = static_cast<std::uint8_t>(in.take_number(1));
  if (marker <= 0x7f || marker >= 0xe0) {
    return lua_pushnumber(lua, static_cast<std::int8_t>(marker));
  }
  if (marker <= 0x8f) {
    return unpack_map(lua, in, marker & 0xf);
  }
  if (marker <= 0x9f) {
    return unpack_array(lua, in, marker & 0xf);
  }
  if (marker <= 0xbf) {
    return unpack_string(lua, in, marker & 0x1f);
  }
  switch (marker) {
    case 0xc0:
      return lua_pushnil(lua);
    case 0xc2:
    case 0xc3:
      return lua_pushboolean(lua, marker == 0xc3);
    case 0xca:
      return lua_pushnumber(lua,
                            std::bit_cast<float>(static_cast<std::uint32_t>(in.take_number(4))));
    case 0xcb:
      return lua_pushnumber(lua, std::bit_cast<double>(in.take_number(8)));
    case 0xcc:
    case 0xcd:
    case 0xce:
      return lua_pushnumber(lua, static_cast<double>(in.take_number(1U << (marker - 0xcc))));
    case 0xd0:
      return lua_pushnumber(lua, static_cast<std::int8_t>(in.take_number(1)));
    case 0xd1:
      return lua_pushnumber(lua, static_cast<std::int16_t>(in.take_number(2)));
    case 0xd2:
      return lua_pushnumber(lua, static_cast<std::int32_t>(in.take_number(4)));
    case 0xcf:  // Redis reads an unsigned number above 2^63 as a negative one
    case 0xd3:
      return lua_pushnumber(lua, static_cast<double>(static_cast<std::int64_t>(in.take_number(8))));
    case 0xd9:
    case 0xda:
    case 0xdb:
      return unpack_string(lua, in, in.take_number(1U << (marker - 0xd9)));
    case 0xdc:
    case 0xdd:
      return unpack_array(lua, in, in.take_number(marker == 0xdc ? 2 : 4));
    case 0xde:
    case 0xdf:
      return unpack_map(lua, in, in.take_number(marker == 0xde ? 2 : 4));
    default:
      luaL_error(lua, "Bad data format in input.");
  }
}

// Returns the values and, unless all were asked for, before them the offset of the next one: -1 at
// the end.
int unpack_values(lua_State* lua, lua_Integer limit, lua_Integer offset) {
  std::size_t size = 0;
  const char* data = luaL_checklstring(lua, 1, &size);
  const auto as_int = [](auto number) { return static_cast<int>(number); };
  if (offset < 0 || limit < 0) {
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                      as_int(offset), as_int(size));
  }
  if (static_cast<std::size_t>(offset) > size) {
    return luaL_error(lua, "Start offset %d greater than input length %d.", as_int(offset),
                      as_int(size));
  }
  const bool all = limit == 0 && offset == 0;
  lua_settop(lua, 1);
  Input in(lua, data + offset, size - static_cast<std::size_t>(offset));
  int values = 0;
  while (in.left() > 0 && (all || values < limit)) {
    unpack_value(lua, in);
    ++values;
  }
  if (all) {
    return values;
  }
  luaL_checkstack(lua, 1, "in function mp_unpack_full");
  lua_pushinteger(lua, in.left() == 0 ? -1 : static_cast<lua_Integer>(size - in.left()));
  lua_insert(lua, 2);
  return values + 1;
}

int unpack_all(lua_State* lua) { return unpack_values(lua, 0, 0); }

int unpack_one(lua_State* lua) { return unpack_values(lua, 1, luaL_optinteger(lua, 2, 0)); }

int unpack_limit(lua_State* lua) {
  const lua_Integer limit = luaL_checkinteger(lua, 2);
  return unpack_values(lua, limit, luaL_optinteger(lua, 3, 0));
}

}  // namespace

int open_cmsgpack(lua_State* lua) {
  constexpr luaL_Reg functions[] = {
      {"pack", pack_values},
      {"unpack", unpack_all},
      {"unpack_one", unpack_one},
      {"unpack_limit", unpack_limit},
  };
  constexpr const char* texts[][2] = {
      {"_NAME", "cmsgpack"},
      {"_VERSION", "lua-cmsgpack 0.4.0"},
      {"_COPYRIGHT", "Copyright (C) 2012, Salvatore Sanfilippo"},
      {"_DESCRIPTION", "MessagePack C implementation for Lua"},
  };
  lua_createtable(lua, 0, 8);
  for (const auto& [name, function] : functions) {
    lua_pushcfunction(lua, function);
    lua_setfield(lua, -2, name);
  }
  for (const auto& [name, text] : texts) {
    lua_pushstring(lua, text);
    lua_setfield(lua, -2, name);
  }
  return 1;
}

}  // namespace starling::scripts
