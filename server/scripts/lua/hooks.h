// The state and the calls that hooks.patch adds to Lua, and other uses of Lua's internals
// (decision 0045).
#pragma once

#include <cstddef>
#include <cstdint>

struct lua_State;
struct lua_TValue;
struct Table;

namespace starling::scripts::hooks {

// A part of Lua's global state.
struct State {
  // Tables, upvalues and coroutines carry the number of the run that created them.
  unsigned run = 0;
  bool records = false;
  Table* undo_log = nullptr;  // null: empty
  std::size_t memory_limit = SIZE_MAX;
  std::size_t collect_at = SIZE_MAX;  // bytes in use that cause a full collection

  [[nodiscard]] bool must_save(unsigned created_in) const { return records && created_in != run; }
};

// Called before a change of an object that is older than the run (undo_log.cc).
void save_field(lua_State* lua, Table* table, const lua_TValue* key);
void save_element(lua_State* lua, Table* table, int index);
void save_metatable(lua_State* lua, Table* table);
void save_upvalue(lua_State* lua, int index);  // of the running function, from 0

// Lua 5.1 cannot collect garbage within an allocation. So this collects it before `bytes` are
// allocated, once half of the room that the last full collection left is used.
void make_room(lua_State* lua, std::size_t bytes);
// Tells `make_room` the limit of the allocator.
void set_memory_limit(lua_State* lua, std::size_t bytes);

void raise_memory_error(lua_State* lua);
// Raises its error in `lua`, because one in a coroutine that does not run would end the process.
void grow_stack(lua_State* lua, lua_State* coroutine, int slots);

[[nodiscard]] unsigned hash_long_string(const char* bytes, std::size_t size);

}  // namespace starling::scripts::hooks
