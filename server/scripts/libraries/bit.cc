// LuaBitOp, without its write past a buffer in bit.tohex(x, -2^31).
#include <cstdint>

#include <lua.hpp>

#include "server/scripts/libraries/libraries.h"

extern "C" int luaopen_bit(lua_State* lua);  // the library has no header

namespace starling::scripts {
namespace {

constexpr int library_tohex = lua_upvalueindex(1);
constexpr int library_tobit = lua_upvalueindex(2);

// The library cannot negate this number of digits. It means 8 capital ones, as any number below -7.
int tohex(lua_State* lua) {
  if (lua_isnumber(lua, 2) != 0) {
    lua_pushvalue(lua, library_tobit);
    lua_pushvalue(lua, 2);
    lua_call(lua, 1, 1);
    const bool lowest = lua_tonumber(lua, -1) == INT32_MIN;
    lua_pop(lua, 1);
    if (lowest) {
      lua_pushinteger(lua, -8);
      lua_replace(lua, 2);
    }
  }
  return lua_tocfunction(lua, library_tohex)(lua);
}

}  // namespace

int open_bit(lua_State* lua) {
  luaopen_bit(lua);
  lua_getfield(lua, -1, "tohex");
  lua_getfield(lua, -2, "tobit");
  lua_pushcclosure(lua, tohex, 2);
  lua_setfield(lua, -2, "tohex");
  return 1;
}

}  // namespace starling::scripts
