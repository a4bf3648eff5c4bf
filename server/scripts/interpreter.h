// Lua 5.1 in Redis's sandbox: compiles scripts and runs them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"
#include "server/resp/protocol/reply_writer.h"
#include "server/scripts/host.h"
#include "server/scripts/registration.h"
#include "server/scripts/sandbox.h"

namespace starling::scripts {

// One Lua state for many scripts. The tables that they share are read-only.
// Lua is built as C++ and throws an error as an exception, so the destructors of our frames
// run. Our own exceptions must not cross a frame of Lua. One script runs at a time. Its Host may
// pause the script and run other code, which must not use the same interpreter.
class Interpreter {
 public:
  struct Limits {
    std::size_t memory = 128U << 20U;
  };
  Interpreter(Sandbox kind, const Limits& limits, std::uint64_t random_seed);
  ~Interpreter();
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;

  using Function = int;  // a reference in Lua's registry
  // `chunk` names the code in error texts. Returns Lua's error text if the code does not compile.
  [[nodiscard]] Expected<Function> compile(std::string_view code, const char* chunk);
  void forget(Function function);

  // Runs the code of a library, which registers functions. The host may stop it.
  [[nodiscard]] Expected<std::vector<RegisteredFunction>> load_library(std::string_view code,
                                                                       Host& host);

  struct Run {
    Function function = 0;
    std::string_view name;  // of the script, for error texts
    Words keys;
    Words args;
  };
  // Runs a function and writes its answer to `reply`. A function of a library gets keys and
  // arguments as parameters, a script as the globals KEYS and ARGV. Returns false if the host has
  // stopped the function; `reply` may then have a part of an answer.
  [[nodiscard]] bool run(const Run& run, Host& host, resp::ReplyWriter& reply);

  // Commits or rolls back the effects that the runs since the last call had inside Lua: on
  // variables of libraries, on the settings of cjson and on math.random.
  void end_transaction(bool kept);

  void collect_garbage();
  [[nodiscard]] std::size_t memory() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace starling::scripts
