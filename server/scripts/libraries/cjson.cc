// The table `cjson`: encode(), decode(), and functions that change a setting and return its value.
#include <climits>
#include <new>

#include <lua.hpp>

#include "server/scripts/libraries/json.h"
#include "server/scripts/libraries/libraries.h"
#include "server/scripts/lua/undo_log.h"

namespace starling::scripts {
namespace {

constexpr const char* off_or_on[] = {"off", "on", nullptr};
constexpr const char* off_on_or_null[] = {"off", "on", "null", nullptr};

JsonSettings& settings_of(lua_State* lua) {
  return *static_cast<JsonSettings*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

// Missing arguments become nil, which leaves a setting as it is.
void take_arguments(lua_State* lua, int count) {
  luaL_argcheck(lua, lua_gettop(lua) <= count, count + 1, "found too many arguments");
  undo_log::save_userdata(lua, lua_upvalueindex(1));
  lua_settop(lua, count);
}

void change_number(lua_State* lua, int argument, int& setting, int lowest, int highest) {
  if (!lua_isnil(lua, argument)) {
    const auto value = static_cast<int>(luaL_checkinteger(lua, argument));
    if (value < lowest || value > highest) {
      // Redis names the first argument, whichever it is.
      luaL_argerror(lua, 1,
                    lua_pushfstring(lua, "expected integer between %d and %d", lowest, highest));
    }
    setting = value;
  }
  lua_pushinteger(lua, setting);
}

void change_choice(lua_State* lua, int argument, int& setting, const char* const* choices) {
  if (lua_isboolean(lua, argument)) {
    setting = lua_toboolean(lua, argument);
  } else if (!lua_isnil(lua, argument)) {
    setting = luaL_checkoption(lua, argument, nullptr, choices);
  }
  if (setting <= 1) {
    lua_pushboolean(lua, setting);
  } else {
    lua_pushstring(lua, choices[setting]);
  }
}

int encode_sparse_array(lua_State* lua) {
  JsonSettings& settings = settings_of(lua);
  take_arguments(lua, 3);
  change_choice(lua, 1, settings.encode_sparse_convert, off_or_on);
  change_number(lua, 2, settings.encode_sparse_ratio, 0, INT_MAX);
  change_number(lua, 3, settings.encode_sparse_safe, 0, INT_MAX);
  return 3;
}

template <int JsonSettings::* setting, int highest>
int change_number(lua_State* lua) {
  take_arguments(lua, 1);
  change_number(lua, 1, settings_of(lua).*setting, 1, highest);
  return 1;
}

template <int JsonSettings::* setting, const auto& choices>
int change_choice(lua_State* lua) {
  take_arguments(lua, 1);
  change_choice(lua, 1, settings_of(lua).*setting, choices);
  return 1;
}

int encode(lua_State* lua) { return encode_json(lua, settings_of(lua)); }
int decode(lua_State* lua) { return decode_json(lua, settings_of(lua)); }

constexpr luaL_Reg functions[] = {
    {"encode", encode},
    {"decode", decode},
    {"encode_sparse_array", encode_sparse_array},
    {"encode_max_depth", change_number<&JsonSettings::encode_max_depth, INT_MAX>},
    {"decode_max_depth", change_number<&JsonSettings::decode_max_depth, INT_MAX>},
    {"encode_number_precision", change_number<&JsonSettings::encode_number_precision, 14>},
    {"encode_keep_buffer", change_choice<&JsonSettings::encode_keep_buffer, off_or_on>},
    {"encode_invalid_numbers",
     change_choice<&JsonSettings::encode_invalid_numbers, off_on_or_null>},
    {"decode_invalid_numbers", change_choice<&JsonSettings::decode_invalid_numbers, off_or_on>},
    {"new", open_cjson},
};

}  // namespace

int open_cjson(lua_State* lua) {
  lua_newtable(lua);
  new (lua_newuserdata(lua, sizeof(JsonSettings))) JsonSettings;
  for (const auto& [name, function] : functions) {
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -3, name);
  }
  lua_pop(lua, 1);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "2.1.0");  // the version of lua-cjson that Redis has
  lua_setfield(lua, -2, "_VERSION");
  return 1;
}

}  // namespace starling::scripts
