// The log is a Lua table in the registry, so it keeps old values alive and counts as memory of the
// script. It has the first old value of each place:
//
//   log[table]              = {[key] = value, [log] = metatable}, with `log` in place of nil
//   log[address of upvalue] = {value, a function that keeps the upvalue alive}
//   log[userdata]           = its bytes
//
// The hooks run within instructions, so they must neither move Lua's stack nor collect garbage.
#include "server/scripts/lua/undo_log.h"

#include <cstring>

#include <lgc.h>
#include <lstate.h>
#include <lstring.h>
#include <ltable.h>

namespace starling::scripts {
namespace {

TValue object_value(void* object, int type) {
  return {{.gc = static_cast<GCObject*>(object)}, type};
}
TValue table_value(Table* table) { return object_value(table, LUA_TTABLE); }
TValue address_value(void* address) { return {{.p = address}, LUA_TLIGHTUSERDATA}; }
TValue number_value(int number) { return {{.n = static_cast<lua_Number>(number)}, LUA_TNUMBER}; }

bool has(Table* table, TValue key) { return !ttisnil(luaH_get(table, &key)); }

void put(lua_State* lua, Table* table, TValue key, TValue value) {
  *luaH_set(lua, table, &key) = value;
  luaC_barriert(lua, table, &value);
}

void set_log(lua_State* lua, Table* log) {
  put(lua, hvalue(registry(lua)), address_value(G(lua)),
      log != nullptr ? table_value(log) : *luaO_nilobject);
  G(lua)->hooks.undo_log = log;
}

Table* log_of(lua_State* lua) {
  if (G(lua)->hooks.undo_log == nullptr) {
    set_log(lua, luaH_new(lua, 0, 1));
  }
  return G(lua)->hooks.undo_log;
}

void save(lua_State* lua, Table* table, TValue key, TValue old) {
  Table* const log = log_of(lua);
  const TValue object = table_value(table);
  if (!has(log, object)) {
    put(lua, log, object, table_value(luaH_new(lua, 0, 1)));
  }
  Table* const saved = hvalue(luaH_get(log, &object));
  if (!has(saved, key)) {
    put(lua, saved, key, ttisnil(&old) ? table_value(log) : old);
  }
}

// The stack ends with the log, a table and its saved fields.
void restore_table(lua_State* lua) {
  const int saved = lua_gettop(lua);
  const int table = saved - 1;
  const int log = saved - 2;
  for (lua_pushnil(lua); lua_next(lua, saved) != 0; lua_settop(lua, saved + 1)) {
    lua_pushvalue(lua, -2);
    lua_rawequal(lua, -2, log) != 0 ? lua_pushnil(lua) : lua_pushvalue(lua, -2);
    if (lua_rawequal(lua, -2, log) != 0) {
      lua_setmetatable(lua, table);
    } else {
      lua_rawset(lua, table);
    }
  }
}

// The stack ends with the address and the record of the upvalue. lua_setupvalue would tell the
// garbage collector of only one of the functions that share it.
void restore_upvalue(lua_State* lua) {
  auto* const upvalue = static_cast<UpVal*>(lua_touserdata(lua, -2));
  *upvalue->v = *luaH_getnum(hvalue(lua->top - 1), 1);
  luaC_barrier(lua, upvalue, upvalue->v);
}

}  // namespace

void hooks::save_field(lua_State* lua, Table* table, const TValue* key) {
  save(lua, table, *key, *luaH_get(table, key));
}

void hooks::save_element(lua_State* lua, Table* table, int index) {
  save(lua, table, number_value(index), *luaH_getnum(table, index));
}

void hooks::save_metatable(lua_State* lua, Table* table) {
  save(lua, table, table_value(log_of(lua)),
       table->metatable != nullptr ? table_value(table->metatable) : *luaO_nilobject);
}

void hooks::save_upvalue(lua_State* lua, int index) {
  UpVal* const upvalue = curr_func(lua)->l.upvals[index];
  Table* const log = log_of(lua);
  if (!has(log, address_value(upvalue))) {
    Table* const record = luaH_new(lua, 2, 0);
    put(lua, record, number_value(1), *upvalue->v);
    put(lua, record, number_value(2), *lua->ci->func);
    put(lua, log, address_value(upvalue), table_value(record));
  }
  upvalue->run = G(lua)->hooks.run;
}

namespace undo_log {

void start_recording(lua_State* lua) {
  ++G(lua)->hooks.run;
  G(lua)->hooks.records = true;
}

void stop_recording(lua_State* lua) { G(lua)->hooks.records = false; }

void save_userdata(lua_State* lua, int index) {
  lua_pushvalue(lua, index);
  const TValue object = lua->top[-1];
  lua_pop(lua, 1);
  if (G(lua)->hooks.records && !has(log_of(lua), object)) {
    const auto* const bytes = static_cast<const char*>(lua_touserdata(lua, index));
    put(lua, log_of(lua), object,
        object_value(luaS_newlstr(lua, bytes, lua_objlen(lua, index)), LUA_TSTRING));
  }
}

bool is_older(const lua_State* coroutine) { return G(coroutine)->hooks.must_save(coroutine->run); }

void commit(lua_State* lua) {
  if (G(lua)->hooks.undo_log != nullptr) {
    set_log(lua, nullptr);
  }
}

void roll_back(lua_State* lua) {
  if (G(lua)->hooks.undo_log == nullptr) {
    return;
  }
  lua_pushlightuserdata(lua, G(lua));
  lua_rawget(lua, LUA_REGISTRYINDEX);
  const int log = lua_gettop(lua);
  for (lua_pushnil(lua); lua_next(lua, log) != 0; lua_settop(lua, log + 1)) {
    if (lua_istable(lua, -2)) {
      restore_table(lua);
    } else if (lua_islightuserdata(lua, -2)) {
      restore_upvalue(lua);
    } else {
      std::memcpy(lua_touserdata(lua, -2), lua_tostring(lua, -1), lua_objlen(lua, -1));
    }
  }
  lua_pop(lua, 1);
  set_log(lua, nullptr);
}

}  // namespace undo_log
}  // namespace starling::scripts
