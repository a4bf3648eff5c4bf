#include "server/scripts/registration.h"

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <utility>
#include <vector>

#include <lua.hpp>

#include "server/scripts/running.h"
#include "server/scripts/shebang.h"

namespace starling::scripts {
namespace {

int refuse_registration(lua_State* lua, const char* why) {
  push_error(lua, std::string("ERR ") + why);
  return lua_error(lua);
}

// Returns the text on top of the stack; nullopt if it is no string.
std::optional<std::string> text_on_top(lua_State* lua) {
  std::size_t size = 0;
  if (lua_isstring(lua, -1) == 0) {
    return std::nullopt;
  }
  const char* const bytes = lua_tolstring(lua, -1, &size);
  return std::string(bytes, size);
}

// Reads flags from the table on top of the stack, such as {'no-writes'}; nullopt if one is unknown.
std::optional<std::uint8_t> read_flags(lua_State* lua) {
  std::uint8_t flags = script_flag::none;
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    if (lua_isnil(lua, -1)) {
      lua_pop(lua, 1);
      return flags;
    }
    const std::string name = text_on_top(lua).value_or("");
    lua_pop(lua, 1);
    const auto* const known = std::ranges::find_if(
        script_flag_names, [&](const auto& flag) { return is_same_word(flag.name, name); });
    if (known == script_flag_names.end()) {
      return std::nullopt;
    }
    flags |= known->flag;
  }
}

// Reads {function_name = 'f', callback = ...}, and leaves the callback on top of the stack.
void read_named_arguments(lua_State* lua, RegisteredFunction& read) {
  if (!lua_istable(lua, 1)) {
    refuse_registration(lua,
                        "calling redis.register_function with a single argument is only applicable "
                        "to Lua table (representing named arguments).");
  }
  lua_pushnil(lua);  // for the callback
  bool has_name = false;
  lua_pushnil(lua);
  while (lua_next(lua, 1) != 0) {
    if (lua_isstring(lua, -2) == 0) {
      refuse_registration(lua,
                          "named argument key given to redis.register_function is not a string");
    }
    // lua_tostring would change a number in place, and lua_next could not go on from it.
    const std::string_view key = lua_type(lua, -2) == LUA_TSTRING ? lua_tostring(lua, -2) : "";
    if (is_same_word(key, "function_name")) {
      auto name = text_on_top(lua);
      if (!name) {
        refuse_registration(
            lua, "function_name argument given to redis.register_function must be a string");
      }
      read.name = std::move(*name);
      has_name = true;
    } else if (is_same_word(key, "description")) {
      read.description = text_on_top(lua);
      if (!read.description) {
        refuse_registration(
            lua, "description argument given to redis.register_function must be a string");
      }
    } else if (is_same_word(key, "callback")) {
      if (!lua_isfunction(lua, -1)) {
        refuse_registration(
            lua, "callback argument given to redis.register_function must be a function");
      }
      lua_pushvalue(lua, -1);
      lua_replace(lua, 2);
    } else if (is_same_word(key, "flags")) {
      if (!lua_istable(lua, -1)) {
        refuse_registration(lua,
                            "flags argument to redis.register_function must be a table "
                            "representing function flags");
      }
      const auto flags = read_flags(lua);
      if (!flags) {
        refuse_registration(lua, "unknown flag given");
      }
      read.flags = *flags;
    } else {
      refuse_registration(lua, "unknown argument given to redis.register_function");
    }
    lua_pop(lua, 1);
  }
  if (!has_name) {
    refuse_registration(lua, "redis.register_function must get a function name argument");
  }
  if (lua_isnil(lua, 2)) {
    refuse_registration(lua, "redis.register_function must get a callback argument");
  }
}

}  // namespace

bool is_same_word(std::string_view a, std::string_view b) {
  return std::ranges::equal(
      a, b, [](unsigned char x, unsigned char y) { return std::tolower(x) == std::tolower(y); });
}

bool is_library_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  });
}

int register_function(lua_State* lua) {
  std::vector<RegisteredFunction>* const registered = running(lua).registered;
  if (registered == nullptr) {
    return refuse_registration(
        lua, "redis.register_function can only be called on FUNCTION LOAD command");
  }
  RegisteredFunction read;
  switch (lua_gettop(lua)) {
    case 1:
      read_named_arguments(lua, read);
      break;
    case 2:
      lua_pushvalue(lua, 1);
      read.name = text_on_top(lua).value_or("");
      if (lua_isstring(lua, 1) == 0) {
        return refuse_registration(lua,
                                   "first argument to redis.register_function must be a string");
      }
      lua_pop(lua, 1);
      if (!lua_isfunction(lua, 2)) {
        return refuse_registration(lua,
                                   "second argument to redis.register_function must be a function");
      }
      break;
    default:
      return refuse_registration(lua, "wrong number of arguments to redis.register_function");
  }
  if (!is_library_name(read.name)) {
    return refuse_registration(lua, not_a_library_name);
  }
  constexpr std::size_t longest_name = 256;
  constexpr std::size_t longest_description = 4096;
  if (read.name.size() > longest_name) {
    return refuse_registration(lua, "a function name is longer than 256 bytes");
  }
  if (read.description && read.description->size() > longest_description) {
    return refuse_registration(lua, "a function description is longer than 4096 bytes");
  }
  constexpr std::size_t max_functions = 1000;
  if (registered->size() == max_functions) {
    return refuse_registration(lua, "a library has more than 1000 functions");
  }
  if (std::ranges::find(*registered, read.name, &RegisteredFunction::name) != registered->end()) {
    return refuse_registration(lua, "Function already exists in the library");
  }
  lua_settop(lua, 2);
  read.function = luaL_ref(lua, LUA_REGISTRYINDEX);
  registered->push_back(std::move(read));
  return 0;
}

}  // namespace starling::scripts
