#include "server/scripts/lua/hooks.h"

#include <algorithm>

#include <ldo.h>
#include <lgc.h>
#include <lstate.h>
#include <xxhash.h>

namespace starling::scripts::hooks {
namespace {

std::size_t next_collection(const global_State& global) {
  const std::size_t limit = global.hooks.memory_limit;
  const std::size_t room = limit - std::min(limit, global.totalbytes);
  // The lower bound limits the collections of a script that only grows.
  return global.totalbytes + std::max(room / 2, limit / 32);
}

}  // namespace

void make_room(lua_State* lua, std::size_t bytes) {
  global_State& global = *G(lua);
  if (global.totalbytes + bytes >= global.hooks.collect_at) {
    global.hooks.collect_at = SIZE_MAX;  // a finalizer must not begin another collection
    luaZ_freebuffer(lua, &global.buff);  // of concatenations
    luaC_fullgc(lua);
    global.hooks.collect_at = next_collection(global);
  }
}

void set_memory_limit(lua_State* lua, std::size_t bytes) {
  State& state = G(lua)->hooks;
  state.memory_limit = bytes;
  state.collect_at = std::min(state.collect_at, next_collection(*G(lua)));
}

void raise_memory_error(lua_State* lua) { luaD_throw(lua, LUA_ERRMEM); }

void grow_stack(lua_State* lua, lua_State* coroutine, int slots) {
  const auto grow = [](lua_State* thread, void* count) {
    luaD_growstack(thread, *static_cast<int*>(count));
  };
  if (coroutine->stack_last - coroutine->top <= slots &&
      luaD_rawrunprotected(coroutine, grow, &slots) != 0) {
    raise_memory_error(lua);
  }
}

unsigned hash_long_string(const char* bytes, std::size_t size) {
  return static_cast<unsigned>(XXH3_64bits(bytes, size));
}

}  // namespace starling::scripts::hooks
