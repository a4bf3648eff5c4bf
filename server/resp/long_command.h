// A long command that runs cooperatively: it pauses regularly, and the main thread serves other
// clients.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "server/replica/base/yielder.h"

namespace starling::resp {

// A command function is written as if it had the node to itself. A command over a million elements
// would stop the main thread for a second. So it runs on a stack of its own and takes turns with
// the main thread: while one runs, the other stands still. The keys of the command are locked
// meanwhile (KeyLocks), so its result is the same as without pauses. The shell supplies the stack
// (server/runtime).
// Runs on: main thread.
class LongCommand {
 public:
  struct Pace {
    std::uint64_t turn_us = 1000;    // the length of one turn
    std::size_t ops_per_part = 250;  // its writes are split into entries of this many ops
  };
  using CommandFn = std::function<void(replica::Yielder&)>;
  using Clock = std::function<replica::Now()>;
  // Creates the command. It begins to run with its first turn. Null if the system refuses a thread.
  using Start = std::function<std::unique_ptr<LongCommand>(CommandFn, Clock, Pace)>;

  LongCommand() = default;
  LongCommand(const LongCommand&) = delete;
  LongCommand& operator=(const LongCommand&) = delete;
  // Aborts a command that has not ended. It answers nothing.
  virtual ~LongCommand() = default;

  // Runs the command's next turn. True if the command has ended.
  virtual bool take_turn() = 0;
  // True while the command cannot use a turn: its work runs on another thread, or it waits for
  // memory or a checkpoint.
  [[nodiscard]] virtual bool rests() const = 0;
  // The total length of its turns so far. The command itself may ask for it.
  [[nodiscard]] virtual std::uint64_t busy_us() const = 0;
};

}  // namespace starling::resp
