#include "server/scripts/sandbox.h"

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include <lua.hpp>

#include "server/scripts/libraries/libraries.h"
#include "server/scripts/lua/hooks.h"
#include "server/scripts/lua/undo_log.h"
#include "server/scripts/patterns.h"
#include "server/scripts/redis_library.h"
#include "server/scripts/running.h"

namespace starling::scripts {
namespace {

constexpr const char* read_only = "Attempt to modify a readonly table";

// ---------------------------------------------------------------- read-only tables

// Lua 5.1 has no read-only tables. So scripts see a *shield*: an empty table whose metatable reads
// from the real table and refuses assignments. Functions that ignore metatables, such as rawget,
// have the table {shield = real table} as their first upvalue.

int refuse_assignment(lua_State* lua) { return luaL_error(lua, read_only); }

// For C functions: Redis names no line in their errors.
int refuse_change(lua_State* lua) {
  lua_pushstring(lua, read_only);
  return lua_error(lua);
}

// Pushes the real table of a shield. Returns false and pushes nothing if the argument is no shield.
bool push_shielded(lua_State* lua, int argument) {
  if (!lua_istable(lua, argument)) {
    return false;
  }
  lua_pushvalue(lua, argument);
  lua_rawget(lua, lua_upvalueindex(1));
  if (lua_isnil(lua, -1)) {
    lua_pop(lua, 1);
    return false;
  }
  return true;
}

// Guards a function that changes its first argument, such as table.insert. The function is the
// second upvalue.
int change_table(lua_State* lua) {
  if (push_shielded(lua, 1)) {
    return refuse_change(lua);
  }
  return lua_tocfunction(lua, lua_upvalueindex(2))(lua);
}

// Compares as `<` does, and looks at the time.
int is_less(lua_State* lua) {
  Running& run = running(lua);
  if (++run.comparisons >= steps_until_check(run.heap)) {
    run.comparisons = 0;
    check_time(lua);
  }
  lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  return 1;
}

int sort_table(lua_State* lua) {
  check_time(lua);
  constexpr std::size_t many = 1000;
  const bool takes_long = steps_until_check(running(lua).heap) < static_cast<int>(many) ||
                          (lua_istable(lua, 1) && lua_objlen(lua, 1) > many);
  if (takes_long && lua_gettop(lua) > 0 && lua_isnoneornil(lua, 2)) {
    lua_settop(lua, 1);
    lua_pushcfunction(lua, is_less);
  }
  return change_table(lua);
}

// Guards a function that reads its first argument, such as rawget. It is the second upvalue, too.
int read_table(lua_State* lua) {
  if (push_shielded(lua, 1)) {
    lua_replace(lua, 1);
  }
  return lua_tocfunction(lua, lua_upvalueindex(2))(lua);
}

int get_metatable(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (push_shielded(lua, 1)) {
    lua_pushnil(lua);
    return 1;
  }
  if (luaL_getmetafield(lua, 1, "__metatable") == 0 && lua_getmetatable(lua, 1) == 0) {
    lua_pushnil(lua);
  }
  return 1;
}

// For a shield, iterates over a copy, because a script must not get the real table.
int pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_settop(lua, 1);
  if (push_shielded(lua, 1)) {
    lua_newtable(lua);
    lua_pushnil(lua);
    while (lua_next(lua, 2) != 0) {
      lua_pushvalue(lua, -2);
      lua_insert(lua, -2);
      lua_rawset(lua, 3);
    }
  }
  lua_pushvalue(lua, lua_upvalueindex(2));
  lua_insert(lua, -2);
  lua_pushnil(lua);
  return 3;
}

// ---------------------------------------------------------------- errors

// Like Redis, returns only the text of an error table that redis.call has thrown.
int pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  const int arguments = lua_gettop(lua);
  lua_pushboolean(lua, 1);
  lua_insert(lua, 1);
  if (lua_pcall(lua, arguments - 1, LUA_MULTRET, 0) != 0) {
    go_on_ending(lua);
    lua_remove(lua, 1);
    if (lua_istable(lua, -1)) {
      lua_getfield(lua, -1, "err");
      if (lua_isstring(lua, -1) != 0) {
        lua_replace(lua, -2);
      }
    }
    lua_pushboolean(lua, 0);
    lua_insert(lua, 1);
  }
  return lua_gettop(lua);
}

// Calls the script's error handler, the first upvalue, unless the error ends the script. Such an
// error may come from a hook. Lua calls no hook within a hook, so the handler could run for ever.
int handle_error(lua_State* lua) {
  if (running(lua).end == Running::End::none) {
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 1, 1);
  }
  return 1;
}

int xpcall(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_pushcclosure(lua, handle_error, 1);
  lua_insert(lua, 1);
  const int status = lua_pcall(lua, 0, LUA_MULTRET, 1);
  if (status != 0) {
    go_on_ending(lua);
  }
  lua_pushboolean(lua, status == 0 ? 1 : 0);
  lua_replace(lua, 1);
  return lua_gettop(lua);
}

// ---------------------------------------------------------------- functions that take long

// Looks at the time, and then calls a C function, the second upvalue. The first is the function's
// own. The function can take longer than many steps, or, like coroutine.create, begin a new count
// of the steps until the next look.
int look_first(lua_State* lua) {
  check_time(lua);
  return lua_tocfunction(lua, lua_upvalueindex(2))(lua);
}

// The first upvalue is Lua's own coroutine.resume, the first argument a coroutine.
int resume(lua_State* lua) {
  check_time(lua);
  lua_State* const coroutine = lua_tothread(lua, 1);
  luaL_argcheck(lua, coroutine != nullptr, 1, "coroutine expected");
  hooks::grow_stack(lua, coroutine, lua_gettop(lua));
  if (undo_log::is_older(coroutine) && !running(lua).host->allow_irreversible_step()) {
    return end_script(lua, Running::End::stopped);
  }
  struct Inside {
    Inside(Running& run, lua_State* thread) : run(run), before(std::exchange(run.thread, thread)) {}
    ~Inside() { run.thread = before; }
    Inside(const Inside&) = delete;
    Inside& operator=(const Inside&) = delete;
    Running& run;
    lua_State* before;
  };
  int results = 0;
  {
    const Inside inside(running(lua), coroutine);
    results = lua_tocfunction(lua, lua_upvalueindex(1))(lua);
  }
  go_on_ending(lua);
  return results;
}

// The function that coroutine.wrap returns: resumes the coroutine, the second upvalue, and passes
// its errors on.
int resume_wrapped(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(2));
  lua_insert(lua, 1);
  const int results = resume(lua);
  if (lua_toboolean(lua, -results) != 0) {
    return results - 1;
  }
  if (lua_isstring(lua, -1) != 0) {
    if (std::string_view(lua_tostring(lua, -1)) == "not enough memory") {  // Lua's own text
      hooks::raise_memory_error(lua);
    }
    luaL_where(lua, 1);
    lua_insert(lua, -2);
    lua_concat(lua, 2);
  }
  return lua_error(lua);
}

int wrap(lua_State* lua) {
  check_time(lua);
  luaL_argcheck(lua, lua_isfunction(lua, 1) && lua_iscfunction(lua, 1) == 0, 1,
                "Lua function expected");
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_State* const thread = lua_newthread(lua);
  lua_pushvalue(lua, 1);
  lua_xmove(lua, thread, 1);
  lua_pushcclosure(lua, resume_wrapped, 2);
  return 1;
}

// Lua's own table.insert and table.remove move up to 2^31 elements, and never look at the time.
void move_element(lua_State* lua, int from, int to) {
  constexpr int moves_per_check = 10'000;
  if (from % moves_per_check == 0) {
    check_time(lua);
  }
  lua_rawgeti(lua, 1, from);
  lua_rawseti(lua, 1, to);
}

int insert(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int end = static_cast<int>(lua_objlen(lua, 1)) + 1;
  int place = end;
  if (lua_gettop(lua) == 3) {
    place = luaL_checkint(lua, 2);
    for (int i = end; i > place; --i) {
      move_element(lua, i - 1, i);
    }
  } else if (lua_gettop(lua) != 2) {
    return luaL_error(lua, "wrong number of arguments to 'insert'");
  }
  lua_rawseti(lua, 1, place);
  return 0;
}

int remove(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int last = static_cast<int>(lua_objlen(lua, 1));
  const int place = luaL_optint(lua, 2, last);
  if (place < 1 || place > last) {
    return 0;
  }
  lua_rawgeti(lua, 1, place);
  for (int i = place; i < last; ++i) {
    move_element(lua, i + 1, i);
  }
  lua_pushnil(lua);
  lua_rawseti(lua, 1, last);
  return 1;
}

// ---------------------------------------------------------------- unpack

// In Lua's own, the size of the range overflows, and the compiler has removed the check for that
// (CVE-2025-46817).
int unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const std::int64_t first = luaL_optint(lua, 2, 1);
  const std::int64_t last = luaL_optint(lua, 3, static_cast<lua_Integer>(lua_objlen(lua, 1)));
  const std::int64_t count = last - first + 1;
  if (count <= 0) {
    return 0;
  }
  if (count > LUAI_MAXCSTACK || lua_checkstack(lua, static_cast<int>(count)) == 0) {
    return luaL_error(lua, "too many results to unpack");
  }
  for (std::int64_t i = first; i <= last; ++i) {
    lua_rawgeti(lua, 1, static_cast<int>(i));
  }
  return static_cast<int>(count);
}

// ---------------------------------------------------------------- code from text

bool is_bytecode(std::string_view code) { return code.starts_with(LUA_SIGNATURE[0]); }

int load_text(lua_State* lua, std::string_view code, const char* chunk) {
  if (is_bytecode(code)) {  // it could crash the node
    lua_pushnil(lua);
    lua_pushliteral(lua, "bytecode is not loaded");
    return 2;
  }
  check_time(lua);
  if (luaL_loadbuffer(lua, code.data(), code.size(), chunk) == 0) {
    return 1;
  }
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int loadstring(lua_State* lua) {
  std::size_t size = 0;
  const char* const code = luaL_checklstring(lua, 1, &size);
  return load_text(lua, {code, size}, luaL_optstring(lua, 2, code));
}

// Reads all of the code first. If the reader ran inside Lua's parser, it could make the garbage
// collector free the name of the chunk (CVE-2025-49844).
int load(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  const char* const chunk = luaL_optstring(lua, 2, "=(load)");
  lua_settop(lua, 2);
  luaL_Buffer code;  // in Lua's memory, which has a limit: the function may call `load` again
  luaL_buffinit(lua, &code);
  std::size_t code_size = 0;
  for (;;) {
    lua_pushvalue(lua, 1);
    lua_call(lua, 0, 1);
    if (lua_isnil(lua, -1)) {
      break;
    }
    std::size_t size = 0;
    if (lua_tolstring(lua, -1, &size) == nullptr) {
      return luaL_error(lua, "reader function must return a string");
    }
    if (size == 0) {
      break;
    }
    constexpr std::size_t longest = 16U << 20U;
    code_size += size;
    if (code_size > longest) {
      return luaL_error(lua, "the code is too long");
    }
    luaL_addvalue(&code);
  }
  lua_pop(lua, 1);
  luaL_pushresult(&code);
  return load_text(lua, {lua_tostring(lua, -1), code_size}, chunk);
}

// Scripts share the garbage collector, so none of them may stop it or change its speed.
int collect_garbage(lua_State* lua) {
  check_time(lua);
  static const char* const words[] = {"collect", "count",    "step",       "stop",
                                      "restart", "setpause", "setstepmul", nullptr};
  switch (luaL_checkoption(lua, 1, "collect", words)) {
    case 0:
      lua_pushinteger(lua, lua_gc(lua, LUA_GCCOLLECT, 0));
      return 1;
    case 1:
      lua_pushnumber(lua, lua_gc(lua, LUA_GCCOUNT, 0) + lua_gc(lua, LUA_GCCOUNTB, 0) / 1024.0);
      return 1;
    case 2:
      lua_pushboolean(lua, lua_gc(lua, LUA_GCSTEP, luaL_optint(lua, 2, 0)));
      return 1;
    default:
      lua_pushinteger(lua, 0);
      return 1;
  }
}

// ---------------------------------------------------------------- building it

// Replaces functions of the table on top of the stack by `look_first`, which calls them.
void look_before(lua_State* lua, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    lua_getfield(lua, -1, name);
    if (lua_getupvalue(lua, -1, 1) == nullptr) {
      lua_pushnil(lua);
    }
    lua_insert(lua, -2);
    lua_pushcclosure(lua, look_first, 2);
    lua_setfield(lua, -2, name);
  }
}

int nonexistent_global(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    lua_tostring(lua, 2));
}

// Makes it an error to read an unknown name from the table at this place of the stack.
void refuse_unknown_names(lua_State* lua, int table) {
  lua_createtable(lua, 0, 1);
  lua_pushcfunction(lua, nonexistent_global);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, table);
}

void open(lua_State* lua, lua_CFunction library, const char* name) {
  lua_pushcfunction(lua, library);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

// Replaces the table on top of the stack by its shield, and notes the shield in `shields`.
void shield(lua_State* lua, int shields) {
  lua_newtable(lua);
  lua_createtable(lua, 0, 2);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, refuse_assignment);
  lua_setfield(lua, -2, "__newindex");
  lua_setmetatable(lua, -2);
  lua_pushvalue(lua, -1);
  lua_pushvalue(lua, -3);
  lua_rawset(lua, shields);
  lua_remove(lua, -2);
}

// Replaces functions of the table on top of the stack by `guard`, which calls them.
void guard(lua_State* lua, int shields, lua_CFunction guard,
           std::initializer_list<const char*> names) {
  for (const char* name : names) {
    lua_pushvalue(lua, shields);
    lua_getfield(lua, -2, name);
    lua_pushcclosure(lua, guard, 2);
    lua_setfield(lua, -2, name);
  }
}

// The steps of open_sandbox. `shields` and `globals` are places on the stack.

void replace_base_functions(lua_State* lua, int shields, int globals) {
  for (const char* name :
       {"dofile", "loadfile", "print", "getfenv", "setfenv", "newproxy", "module", "require"}) {
    lua_pushnil(lua);
    lua_setfield(lua, globals, name);
  }
  for (const auto& [name, function] :
       std::initializer_list<luaL_Reg>{{"pcall", pcall},
                                       {"xpcall", xpcall},
                                       {"unpack", unpack},
                                       {"loadstring", loadstring},
                                       {"load", load},
                                       {"collectgarbage", collect_garbage}}) {
    lua_pushcfunction(lua, function);
    lua_setfield(lua, globals, name);
  }
  lua_pushvalue(lua, shields);
  lua_getfield(lua, globals, "next");
  lua_pushcclosure(lua, pairs, 2);
  lua_setfield(lua, globals, "pairs");
  guard(lua, shields, read_table, {"next", "rawget"});
  guard(lua, shields, change_table, {"rawset", "setmetatable"});
  lua_pushvalue(lua, shields);
  lua_pushcclosure(lua, get_metatable, 1);
  lua_setfield(lua, globals, "getmetatable");
}

void guard_standard_libraries(lua_State* lua, int shields, int globals) {
  lua_getfield(lua, globals, "table");
  lua_pushcfunction(lua, insert);
  lua_setfield(lua, -2, "insert");
  lua_pushcfunction(lua, remove);
  lua_setfield(lua, -2, "remove");
  guard(lua, shields, change_table, {"insert", "remove", "setn"});
  guard(lua, shields, sort_table, {"sort"});
  look_before(lua, {"concat", "maxn"});
  lua_pop(lua, 1);
  lua_getfield(lua, globals, "coroutine");
  lua_getfield(lua, -1, "resume");
  lua_pushvalue(lua, -1);
  lua_pushcclosure(lua, resume, 1);
  lua_setfield(lua, -3, "resume");
  lua_pushcclosure(lua, wrap, 1);
  lua_setfield(lua, -2, "wrap");
  look_before(lua, {"create"});
  lua_pop(lua, 1);
  lua_getfield(lua, globals, "math");
  open_random(lua);
  lua_pop(lua, 1);
  lua_getfield(lua, globals, "string");
  open_patterns(lua);
  look_before(lua, {"format", "lower", "reverse", "upper"});
  lua_pop(lua, 1);
}

void open_libraries_of_redis(lua_State* lua, int globals) {
  for (const auto& [name, push_library] :
       std::initializer_list<luaL_Reg>{{"cjson", open_cjson},
                                       {"cmsgpack", open_cmsgpack},
                                       {"struct", open_struct},
                                       {"bit", open_bit}}) {
    lua_pushcfunction(lua, push_library);
    lua_call(lua, 0, 1);
    lua_setfield(lua, globals, name);
  }
  lua_getfield(lua, globals, "cjson");
  look_before(lua, {"decode", "encode"});
  lua_getfield(lua, globals, "cmsgpack");
  look_before(lua, {"pack", "unpack"});
  lua_pop(lua, 2);
}

void shield_libraries(lua_State* lua, int shields, int globals) {
  for (const char* name :
       {"table", "string", "math", "coroutine", "redis", "cjson", "cmsgpack", "struct", "bit"}) {
    lua_getfield(lua, globals, name);
    shield(lua, shields);
    lua_setfield(lua, globals, name);
  }
  lua_getfield(lua, globals, "redis");
  lua_setfield(lua, globals, "server");  // the name in Valkey
  // ("x"):rep(2) finds `rep` in the real table, but getmetatable("x") returns a shield.
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_createtable(lua, 0, 1);
  lua_getfield(lua, globals, "string");
  lua_setfield(lua, -2, "__index");
  shield(lua, shields);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

// Pushes the metatable of the shield.
void shield_globals(lua_State* lua, int shields, int globals) {
  refuse_unknown_names(lua, globals);
  lua_pushvalue(lua, globals);
  shield(lua, shields);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, globals, "_G");
  lua_getmetatable(lua, -1);
  lua_insert(lua, -2);
  lua_replace(lua, LUA_GLOBALSINDEX);
}

// While a library is loaded, it sees only `redis` and `server`.
void push_globals_for_loading(lua_State* lua, int shields) {
  lua_newtable(lua);
  refuse_unknown_names(lua, lua_gettop(lua));
  open_redis_for_loading(lua);
  refuse_unknown_names(lua, lua_gettop(lua));
  shield(lua, shields);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "server");
  lua_setfield(lua, -2, "redis");
}

}  // namespace

void open_sandbox(lua_State* lua, Sandbox kind) {
  open(lua, luaopen_base, "");
  open(lua, luaopen_table, LUA_TABLIBNAME);
  open(lua, luaopen_string, LUA_STRLIBNAME);
  open(lua, luaopen_math, LUA_MATHLIBNAME);
  lua_newtable(lua);
  const int shields = lua_gettop(lua);
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  const int globals = lua_gettop(lua);

  replace_base_functions(lua, shields, globals);
  guard_standard_libraries(lua, shields, globals);
  kind == Sandbox::scripts ? open_redis_for_scripts(lua) : open_redis_for_functions(lua);
  lua_setfield(lua, globals, "redis");
  open_libraries_of_redis(lua, globals);
  shield_libraries(lua, shields, globals);
  shield_globals(lua, shields, globals);
  push_globals_for_loading(lua, shields);
  lua_remove(lua, shields);
}

}  // namespace starling::scripts
