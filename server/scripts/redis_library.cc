#include "server/scripts/redis_library.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <lua.hpp>

#include "server/scripts/registration.h"
#include "server/scripts/running.h"
#include "server/scripts/sha1.h"
#include "server/scripts/values.h"

namespace starling::scripts {
namespace {

int raise(lua_State* lua, std::string_view text) {
  push_error(lua, text);
  return lua_error(lua);
}

// Returns the host of the running script. Without one, raises the error that Redis has for this.
Host& host_for(lua_State* lua, const char* function) {
  Host* const host = running(lua).host;
  if (host == nullptr) {
    raise(lua, std::string("ERR ") + function + " can only be called inside a script invocation");
  }
  return *host;
}

// Converts a number to text with up to 17 digits, as Redis does. Lua itself would write 14.
void number_to_string(lua_State* lua, int index) {
  const lua_Number value = lua_tonumber(lua, index);
  constexpr lua_Number exact = 1e15;
  std::array<char, 40> text{};
  std::size_t size = 0;
  if (value > -exact && value < exact && value == std::floor(value) &&
      !(value == 0 && std::signbit(value))) {
    size = static_cast<std::size_t>(
        std::to_chars(text.data(), text.data() + text.size(), static_cast<std::int64_t>(value))
            .ptr -
        text.data());
  } else {
    size = static_cast<std::size_t>(std::snprintf(text.data(), text.size(), "%.17g", value));
  }
  lua_pushlstring(lua, text.data(), size);
  lua_replace(lua, index);
}

// Reads the arguments of the function as the arguments of a command. The words point to strings on
// Lua's stack. Returns the error text, or null.
const char* read_words(lua_State* lua, std::vector<std::string_view>& words) {
  const int count = lua_gettop(lua);
  if (count == 0) {
    return "ERR Please specify at least one argument for this redis lib call";
  }
  words.clear();
  for (int i = 1; i <= count; ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) {
      number_to_string(lua, i);
    } else if (lua_type(lua, i) != LUA_TSTRING) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    std::size_t size = 0;
    const char* const bytes = lua_tolstring(lua, i, &size);
    words.emplace_back(bytes, size);
  }
  return nullptr;
}

int call_command(lua_State* lua, bool raises) {
  Host& host = host_for(lua, "redis.call/pcall");
  Running& run = running(lua);
  if (const char* const error = read_words(lua, run.words); error != nullptr) {
    push_error(lua, error);
    return raises ? lua_error(lua) : 1;
  }
  check_time(lua);  // a command can take longer than many steps of Lua
  const std::string* const reply = host.call(run.words);
  if (reply == nullptr) {
    return end_script(lua, Running::End::stopped);
  }
  lua_settop(lua, 0);
  push_reply(lua, *reply);
  return raises && reply->starts_with('-') ? lua_error(lua) : 1;
}

int redis_call(lua_State* lua) { return call_command(lua, true); }
int redis_pcall(lua_State* lua) { return call_command(lua, false); }

int acl_check_cmd(lua_State* lua) {
  const Host& host = host_for(lua, "redis.acl_check_cmd");
  Running& run = running(lua);
  if (const char* const error = read_words(lua, run.words); error != nullptr) {
    return raise(lua, error);
  }
  if (!host.has_command(run.words)) {
    return raise(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  }
  lua_pushboolean(lua, host.may_call(run.words) ? 1 : 0);
  return 1;
}

int sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return raise(lua, "ERR wrong number of arguments");
  }
  std::size_t size = 0;
  const char* const text = lua_tolstring(lua, 1, &size);
  const Sha1 sha = sha1_hex(text == nullptr ? std::string_view() : std::string_view(text, size));
  lua_pushlstring(lua, sha.data(), sha.size());
  return 1;
}

bool has_one_string(lua_State* lua) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) {
    return true;
  }
  push_error(lua, "ERR wrong number or type of arguments");
  return false;
}

int error_reply(lua_State* lua) {
  if (has_one_string(lua)) {
    std::string text = lua_tostring(lua, 1);
    text.erase(0, text.starts_with('-') ? 1 : 0);
    if (!text.contains(' ')) {
      text.insert(0, "ERR ");
    }
    push_error(lua, text);
  }
  return 1;
}

int status_reply(lua_State* lua) {
  if (has_one_string(lua)) {
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, "ok");
  }
  return 1;
}

int setresp(lua_State* lua) {
  Host& host = host_for(lua, "redis.setresp");
  if (lua_gettop(lua) != 1) {
    return raise(lua, "ERR redis.setresp() requires one argument.");
  }
  const lua_Number version = std::trunc(lua_tonumber(lua, 1));
  if (version != 2 && version != 3) {
    return raise(lua, "ERR RESP version must be 2 or 3.");
  }
  host.set_protocol(static_cast<int>(version));
  return 0;
}

constexpr int repl_all = 3;

int set_repl(lua_State* lua) {
  (void)host_for(lua, "redis.set_repl");
  if (lua_gettop(lua) != 1) {
    return raise(lua, "ERR redis.set_repl() requires two arguments.");
  }
  const lua_Number flags = lua_tonumber(lua, 1);
  if (!(flags >= 0 && flags <= repl_all)) {
    return raise(lua,
                 "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or "
                 "REPL_NONE.");
  }
  if (flags != repl_all) {
    return raise(lua, "ERR every write goes to the log and to all nodes: use REPL_ALL");
  }
  return 0;
}

int write_log(lua_State* lua) {
  if (lua_gettop(lua) < 2) {
    return raise(lua, "ERR redis.log() requires two arguments or more.");
  }
  if (lua_isnumber(lua, 1) == 0) {
    return raise(lua, "ERR First argument must be a number (log level).");
  }
  const lua_Number level = lua_tonumber(lua, 1);
  if (!(level > -1 && level < 4)) {
    return raise(lua, "ERR Invalid debug level.");
  }
  std::string line;
  for (int i = 2; i <= lua_gettop(lua); ++i) {
    std::size_t size = 0;
    if (const char* const text = lua_tolstring(lua, i, &size); text != nullptr) {
      line.append(line.empty() ? 0 : 1, ' ').append(text, std::min(size, Host::longest_log_line));
    }
    if (line.size() >= Host::longest_log_line) {
      line.resize(Host::longest_log_line);
      break;
    }
  }
  if (Host* const host = running(lua).host) {
    host->log(static_cast<int>(level), line);
  }
  return 0;
}

int answer_true(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}
int answer_false(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}
int answer_nothing(lua_State* /*lua*/) { return 0; }

// ---------------------------------------------------------------- random numbers

// The generator of drand48, as in Redis, so that a seed gives the same numbers.
lua_Number next_random(lua_State* lua) {
  std::uint64_t& state = running(lua).random;
  state = (state * 0x5deece66dULL + 0xb) & 0xffffffffffffULL;
  constexpr std::uint64_t max = 0x7fffffff;
  return static_cast<lua_Number>((state >> 17U) % max) / static_cast<lua_Number>(max);
}

int random_number(lua_State* lua) {
  (void)host_for(lua, "math.random");
  const lua_Number part = next_random(lua);
  switch (lua_gettop(lua)) {
    case 0:
      lua_pushnumber(lua, part);
      return 1;
    case 1: {
      const int max = luaL_checkint(lua, 1);
      luaL_argcheck(lua, 1 <= max, 1, "interval is empty");
      lua_pushnumber(lua, std::floor(part * max) + 1);
      return 1;
    }
    case 2: {
      const int min = luaL_checkint(lua, 1);
      const int max = luaL_checkint(lua, 2);
      luaL_argcheck(lua, min <= max, 2, "interval is empty");
      lua_pushnumber(lua, std::floor(part * (lua_Number{1} + max - min)) + min);
      return 1;
    }
    default:
      return luaL_error(lua, "wrong number of arguments");
  }
}

int seed_random(lua_State* lua) {
  (void)host_for(lua, "math.randomseed");
  const auto seed = static_cast<std::uint32_t>(luaL_checkint(lua, 1));
  running(lua).random = std::uint64_t{seed} << 16U | 0x330e;
  return 0;
}

// ---------------------------------------------------------------- the tables

void set_functions(lua_State* lua, std::span<const luaL_Reg> functions) {
  for (const auto& [name, function] : functions) {
    lua_pushcfunction(lua, function);
    lua_setfield(lua, -2, name);
  }
}

struct Number {
  const char* name;
  int value;
};

void set_numbers(lua_State* lua, std::span<const Number> numbers) {
  for (const auto& [name, value] : numbers) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
}

void set_log_and_version(lua_State* lua) {
  constexpr std::array functions{luaL_Reg{"log", write_log}};
  set_functions(lua, functions);
  constexpr std::array numbers{
      Number{"LOG_DEBUG", 0},
      Number{"LOG_VERBOSE", 1},
      Number{"LOG_NOTICE", 2},
      Number{"LOG_WARNING", 3},
      Number{"REDIS_VERSION_NUM", 0x00070400},
  };
  set_numbers(lua, numbers);
  lua_pushliteral(lua, "7.4.0");
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace

void open_redis_for_scripts(lua_State* lua) {
  open_redis_for_functions(lua);
  constexpr std::array functions{
      luaL_Reg{"replicate_commands", answer_true},  // only effects are replicated
      luaL_Reg{"breakpoint", answer_false},         // there is no debugger
      luaL_Reg{"debug", answer_nothing},
  };
  set_functions(lua, functions);
}

void open_redis_for_functions(lua_State* lua) {
  lua_newtable(lua);
  constexpr std::array functions{
      luaL_Reg{"call", redis_call},
      luaL_Reg{"pcall", redis_pcall},
      luaL_Reg{"acl_check_cmd", acl_check_cmd},
      luaL_Reg{"sha1hex", sha1hex},
      luaL_Reg{"error_reply", error_reply},
      luaL_Reg{"status_reply", status_reply},
      luaL_Reg{"setresp", setresp},
      luaL_Reg{"set_repl", set_repl},
  };
  set_functions(lua, functions);
  constexpr std::array numbers{
      Number{"REPL_NONE", 0},    Number{"REPL_AOF", 1},        Number{"REPL_SLAVE", 2},
      Number{"REPL_REPLICA", 2}, Number{"REPL_ALL", repl_all},
  };
  set_numbers(lua, numbers);
  set_log_and_version(lua);
}

void open_redis_for_loading(lua_State* lua) {
  lua_newtable(lua);
  constexpr std::array functions{luaL_Reg{"register_function", register_function}};
  set_functions(lua, functions);
  set_log_and_version(lua);
}

void open_random(lua_State* lua) {
  lua_pushcfunction(lua, random_number);
  lua_setfield(lua, -2, "random");
  lua_pushcfunction(lua, seed_random);
  lua_setfield(lua, -2, "randomseed");
}

}  // namespace starling::scripts
