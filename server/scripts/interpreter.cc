#include "server/scripts/interpreter.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <lua.hpp>

#include "server/scripts/lua/hooks.h"
#include "server/scripts/lua/undo_log.h"
#include "server/scripts/running.h"
#include "server/scripts/sandbox.h"
#include "server/scripts/values.h"

namespace starling::scripts {
namespace {

std::string text_of_top(lua_State* lua) {
  const char* const text = lua_tostring(lua, -1);
  return text == nullptr ? "" : text;
}

// The reply for the error on top of the stack, which has no place in the script.
std::string unlocated_error(lua_State* lua, std::string_view script) {
  std::string text =
      lua_isstring(lua, -1) != 0 ? text_of_top(lua).substr(0, 100) : "execution failure";
  if (text == "not enough memory") {
    text += ": the limit of Lua is " + std::to_string(running(lua).heap.limit() >> 20U) +
            " MiB; work on less data at a time";
  }
  return "ERR Error running script " + std::string(script) + ", " + text;
}

// Error handler: adds the place of an error, as in {err = text, source = "@user_script", line = 3}.
int locate_error(lua_State* lua) {
  lua_Debug place{};
  bool found = lua_getstack(lua, 1, &place) != 0 && lua_getinfo(lua, "nSl", &place) != 0;
  if (found && std::string_view(place.what) == "C") {
    found = lua_getstack(lua, 2, &place) != 0 && lua_getinfo(lua, "nSl", &place) != 0;
  }
  // The result is a new table, because a script may throw a read-only one, such as _G.
  if (lua_istable(lua, 1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, 1);
    if (lua_isstring(lua, -1) == 0) {  // error({}), at which Redis 7.0 crashes
      lua_pushliteral(lua, "ERR unknown error");
    }
    lua_newtable(lua);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, "err");
  } else {
    const char* const text = lua_tostring(lua, 1);
    push_error(lua, std::string("ERR ") + (text == nullptr ? luaL_typename(lua, 1) : text));
  }
  lua_replace(lua, 1);
  lua_settop(lua, 1);
  if (found) {
    lua_pushstring(lua, place.source);
    lua_setfield(lua, 1, "source");
    lua_pushinteger(lua, place.currentline);
    lua_setfield(lua, 1, "line");
  }
  return 1;
}

void check_from_hook(lua_State* lua, lua_Debug* /*event*/) {
  check_time(lua);
  const int steps = steps_until_check(running(lua).heap);
  if (lua_gethookcount(lua) != steps) {
    lua_sethook(lua, check_from_hook, LUA_MASKCOUNT, steps);
  }
}

void push_arguments(lua_State* lua, Words words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  int place = 0;
  for (const std::string_view word : words) {
    lua_pushlstring(lua, word.data(), word.size());
    lua_rawseti(lua, -2, ++place);
  }
}

// Returns a text field of the error table on top of the stack; empty if there is none. Ignores the
// metatable, because no hook would stop an `__index` of the script here.
std::string field(lua_State* lua, const char* name) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  std::string text = text_of_top(lua);
  lua_pop(lua, 1);
  return text;
}

}  // namespace

// Lua allows this at any moment, even while it allocates.
void Running::check_soon(Heap& heap) {
  const auto& run = reinterpret_cast<const Running&>(heap);  // the heap is its first member
  if (run.host != nullptr && run.thread != nullptr) {
    lua_sethook(run.thread, check_from_hook, LUA_MASKCOUNT, 1);
  }
}

int steps_until_check(const Heap& heap) {
  constexpr std::size_t max = 1000;
  constexpr std::size_t little = 4U << 20U;
  return static_cast<int>(std::max<std::size_t>(max * little / std::max(heap.used(), little), 1));
}

void check_time(lua_State* lua) {
  Running& run = running(lua);
  if (run.host == nullptr) {
    return;
  }
  if (run.end != Running::End::none) {
    end_script(lua, run.end);
  }
  switch (run.host->look()) {
    case Host::Next::go_on:
      return;
    case Host::Next::stop:
      end_script(lua, Running::End::stopped);
      return;
    case Host::Next::kill:
      end_script(lua, Running::End::killed);
      return;
  }
}

int end_script(lua_State* lua, Running::End how) {
  running(lua).end = how;
  push_error(lua, "");
  return lua_error(lua);
}

class Interpreter::Impl {
 public:
  Impl(Sandbox kind, const Limits& limits, std::uint64_t random_seed)
      : running_(limits.memory), kind_(kind), kept_random_(random_seed) {
    running_.random = random_seed;
    static_assert(offsetof(Running, heap) == 0);
    lua_ = lua_newstate(Heap::allocate, &running_.heap);
    lua_pushcfunction(lua_, open);
    lua_pushboolean(lua_, kind == Sandbox::functions ? 1 : 0);
    (void)lua_pcall(lua_, 1, 6, 0);
    keep_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
    run_script_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
    locate_error_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
    loading_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
    finds_globals_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
    globals_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
  }
  ~Impl() { lua_close(lua_); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Expected<Function> compile(std::string_view code, const char* chunk) {
    // Bytecode could crash the node. The error text is that of Redis, which parses it as source.
    if (code.starts_with(LUA_SIGNATURE[0])) {
      return errors::invalid(std::string(chunk + 1) + ":1: unexpected symbol near 'char(27)'");
    }
    const Heap::Limited limited(running_.heap);
    if (luaL_loadbuffer(lua_, code.data(), code.size(), chunk) != 0) {
      std::string error = text_of_top(lua_);
      lua_pop(lua_, 1);
      return errors::invalid(std::move(error));
    }
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, keep_);
    lua_insert(lua_, -2);
    if (lua_pcall(lua_, 1, 1, 0) != 0) {
      std::string error = text_of_top(lua_);
      lua_pop(lua_, 1);
      return errors::invalid(std::move(error));
    }
    const auto function = static_cast<Function>(lua_tointeger(lua_, -1));
    lua_pop(lua_, 1);
    return function;
  }

  Expected<std::vector<RegisteredFunction>> load_library(std::string_view code, Host& host) {
    const std::size_t used = memory();
    auto registered = register_functions(code, host);
    constexpr std::size_t much = 8U << 20U;
    if (memory() > used + much) {
      collect_garbage();
    }
    return registered;
  }

  void forget(Function function) { luaL_unref(lua_, LUA_REGISTRYINDEX, function); }

  bool run(const Run& run, Host& host, resp::ReplyWriter& reply) {
    const std::size_t before = reply.size();
    begin(host);
    Job job{run, host, reply, *this};
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, run_script_);
    lua_pushlightuserdata(lua_, &job);
    const Heap::Limited limited(running_.heap);
    if (lua_pcall(lua_, 1, 0, 0) != 0) {  // for example, no memory was left for the answer
      if (running_.end == Running::End::none) {
        reply.cut(before);
        reply.error(unlocated_error(lua_, run.name));
      }
      lua_pop(lua_, 1);
    }
    end();
    return running_.end != Running::End::stopped;
  }

  void end_transaction(bool kept) {
    if (kept) {
      undo_log::commit(lua_);
      kept_random_ = running_.random;
    } else {
      undo_log::roll_back(lua_);
      running_.random = kept_random_;
    }
  }

  void collect_garbage() { lua_gc(lua_, LUA_GCCOLLECT, 0); }
  [[nodiscard]] std::size_t memory() const { return running_.heap.used(); }

 private:
  struct Job {
    const Run& run;
    Host& host;
    resp::ReplyWriter& reply;
    const Impl& interpreter;
  };

  void begin(Host& host) {
    hooks::set_memory_limit(lua_, running_.heap.limit());
    running_.host = &host;
    running_.thread = lua_;
    running_.end = Running::End::none;
    lua_sethook(lua_, check_from_hook, LUA_MASKCOUNT, steps_until_check(running_.heap));
  }
  void end() {
    lua_sethook(lua_, nullptr, 0, 0);
    running_.thread = nullptr;
    running_.host = nullptr;
  }

  Expected<std::vector<RegisteredFunction>> register_functions(std::string_view code, Host& host) {
    const auto chunk = compile(code, "@user_function");
    if (!chunk) {
      return errors::prefixed("Error compiling function: ", chunk.error());
    }
    std::vector<RegisteredFunction> registered;
    running_.registered = &registered;
    set_globals(loading_);
    begin(host);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, *chunk);
    int status = 0;
    {
      const Heap::Limited limited(running_.heap);
      status = lua_pcall(lua_, 0, 0, 0);
    }
    end();
    set_globals(globals_);
    running_.registered = nullptr;
    forget(*chunk);
    if (status == 0) {
      return registered;
    }
    std::string error = running_.end != Running::End::none ? "ERR " + host.why_killed()
                        : lua_istable(lua_, -1)            ? field(lua_, "err")
                                                           : "ERR " + text_of_top(lua_);
    lua_pop(lua_, 1);
    for (const RegisteredFunction& function : registered) {
      forget(function.function);
    }
    return errors::invalid("Error registering functions: " + error);
  }

  static int open(lua_State* lua) {
    open_sandbox(lua, lua_toboolean(lua, 1) != 0 ? Sandbox::functions : Sandbox::scripts);
    lua_pushcfunction(lua, locate_error);
    lua_pushcfunction(lua, run_script);
    lua_pushcfunction(lua, keep);
    return 6;
  }
  static int keep(lua_State* lua) {
    lua_pushinteger(lua, luaL_ref(lua, LUA_REGISTRYINDEX));
    return 1;
  }

  static int run_script(lua_State* lua) {
    const Job& job = *static_cast<const Job*>(lua_touserdata(lua, 1));
    lua_rawgeti(lua, LUA_REGISTRYINDEX, job.interpreter.locate_error_);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, job.interpreter.globals_);
    const bool is_function = job.interpreter.kind_ == Sandbox::functions;
    if (is_function) {
      lua_rawgeti(lua, LUA_REGISTRYINDEX, job.run.function);
      push_arguments(lua, job.run.keys);
      push_arguments(lua, job.run.args);
    } else {
      push_arguments(lua, job.run.keys);
      lua_setfield(lua, 3, "KEYS");
      push_arguments(lua, job.run.args);
      lua_setfield(lua, 3, "ARGV");
      lua_rawgeti(lua, LUA_REGISTRYINDEX, job.run.function);
    }
    undo_log::start_recording(lua);
    const bool failed = lua_pcall(lua, is_function ? 2 : 0, 1, 2) != 0;
    undo_log::stop_recording(lua);
    const Running::End end = running(lua).end;
    if (end == Running::End::stopped) {
      return 0;
    }
    // The answer is written without a time limit.
    lua_sethook(lua, nullptr, 0, 0);
    if (failed) {
      answer_error(lua, job, end == Running::End::killed);
    } else {
      answer_value(lua, job.reply, job.host.protocol());
    }
    return 0;
  }

  static void answer_error(lua_State* lua, const Job& job, bool killed) {
    if (!lua_istable(lua, -1)) {  // memory was short, or the error handler failed
      job.reply.error(unlocated_error(lua, job.run.name));
      return;
    }
    std::string text = killed ? "ERR " + job.host.why_killed() : field(lua, "err");
    const std::string source = field(lua, "source");
    const std::string line = field(lua, "line");
    if (!source.empty() && !line.empty()) {
      text += " script: " + std::string(job.run.name) + ", on " + source + ":" + line + ".";
    }
    job.reply.error(text);
  }

  void set_globals(int table) {
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, finds_globals_);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, table);
    lua_setfield(lua_, -2, "__index");
    lua_pop(lua_, 1);
  }

  Running running_;
  Sandbox kind_;
  std::uint64_t kept_random_;
  lua_State* lua_ = nullptr;
  // References in Lua's registry. They are made once: to push a C function may need memory, and an
  // error outside of a protected call ends the process.
  int keep_ = 0;
  int run_script_ = 0;
  int locate_error_ = 0;
  int globals_ = 0;
  int finds_globals_ = 0;
  int loading_ = 0;
};

Interpreter::Interpreter(Sandbox kind, const Limits& limits, std::uint64_t random_seed)
    : impl_(std::make_unique<Impl>(kind, limits, random_seed)) {}
Interpreter::~Interpreter() = default;

Expected<Interpreter::Function> Interpreter::compile(std::string_view code, const char* chunk) {
  return impl_->compile(code, chunk);
}
Expected<std::vector<RegisteredFunction>> Interpreter::load_library(std::string_view code,
                                                                    Host& host) {
  return impl_->load_library(code, host);
}
void Interpreter::forget(Function function) { impl_->forget(function); }
bool Interpreter::run(const Run& run, Host& host, resp::ReplyWriter& reply) {
  return impl_->run(run, host, reply);
}
void Interpreter::end_transaction(bool kept) { impl_->end_transaction(kept); }
void Interpreter::collect_garbage() { impl_->collect_garbage(); }
std::size_t Interpreter::memory() const { return impl_->memory(); }

}  // namespace starling::scripts
