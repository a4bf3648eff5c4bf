// Rolls back the changes that scripts have made to older Lua objects, such as the variables of a
// library. The cost depends on the number of changed values, not on the size of the objects.
#pragma once

struct lua_State;

namespace starling::scripts::undo_log {

// Between these calls, the log saves the old values of the objects that exist now.
void start_recording(lua_State* lua);
void stop_recording(lua_State* lua);

// Call this before the bytes of the userdata at this pseudo-index change.
void save_userdata(lua_State* lua, int index);
// True if the coroutine is older than the recording. The log cannot roll it back.
[[nodiscard]] bool is_older(const lua_State* coroutine);

// Both empty the log. They require an allocator without a limit, and no recording.
void commit(lua_State* lua);
void roll_back(lua_State* lua);

}  // namespace starling::scripts::undo_log
