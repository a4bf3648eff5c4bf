// The state of the running script, for the C functions that it calls.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <lua.hpp>

#include "server/scripts/heap.h"
#include "server/scripts/host.h"
#include "server/scripts/registration.h"

namespace starling::scripts {

// `heap` must be the first member: Lua keeps a pointer to it, and `running` casts that pointer.
struct Running {
  explicit Running(std::size_t memory) : heap(memory, check_soon) {}
  // Makes the script check its time limit after its next step.
  static void check_soon(Heap& heap);

  Heap heap;
  Host* host = nullptr;         // null: no script runs
  lua_State* thread = nullptr;  // the coroutine that runs
  enum class End : std::uint8_t { none, stopped, killed } end = End::none;
  std::vector<RegisteredFunction>* registered = nullptr;  // null: no library is loaded
  std::vector<std::string_view> words;                    // of the command that is called
  std::uint64_t random = 0;
  int comparisons = 0;  // of table.sort since the last check of the time limit
};

[[nodiscard]] inline Running& running(lua_State* lua) {
  void* heap = nullptr;
  (void)lua_getallocf(lua, &heap);
  return *static_cast<Running*>(heap);
}

// Pushes {err = text}, as redis.pcall returns an error.
void push_error(lua_State* lua, std::string_view text);

// Ends the script if the host says so. C functions that may take long call this, because Lua calls
// no hook while they run.
void check_time(lua_State* lua);

// The number of steps between two checks of the time limit. If the script uses much memory, a step
// may copy or compare long strings. Then there are fewer steps.
[[nodiscard]] int steps_until_check(const Heap& heap);

// Ends the script with an error that it cannot catch: pcall and the other functions that catch
// errors call `go_on_ending`.
int end_script(lua_State* lua, Running::End how);
// Throws the caught error on top of the stack again if it ends the script.
inline void go_on_ending(lua_State* lua) {
  if (running(lua).end != Running::End::none) {
    lua_error(lua);
  }
}

}  // namespace starling::scripts
