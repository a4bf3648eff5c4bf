// Lets a long command share the main thread: the command works in time slices, and other
// commands run between them (decision 0008).
#pragma once

#include <cstddef>
#include <functional>
#include <optional>

#include "server/replica/base/clock.h"

namespace starling::replica {

// The caller of the command provides the implementation, since the core knows neither threads nor
// clocks.
// Runs on: main thread, as the command does.
class Yielder {
 public:
  Yielder() = default;
  Yielder(const Yielder&) = delete;
  Yielder& operator=(const Yielder&) = delete;
  virtual ~Yielder() = default;

  // After this many changes the command writes an entry and begins a new one.
  [[nodiscard]] virtual std::size_t ops_per_part() const = 0;
  // True if this turn has lasted long enough. Called for every cell, so it must be fast.
  [[nodiscard]] virtual bool should_yield() = 0;
  // Pauses the command, and returns the time at which its next turn begins. nullopt: the command
  // must stop, because the client is gone or because it may not continue.
  [[nodiscard]] virtual std::optional<Now> yield() = 0;
  // Like `yield`, for a command that waits for memory or a checkpoint. Its turn may come later.
  [[nodiscard]] virtual std::optional<Now> yield_until_writable() = 0;
  // Like `yield`, and runs `work` on another thread meanwhile. `work` may only use data that it
  // owns.
  [[nodiscard]] virtual std::optional<Now> run_off_thread(const std::function<void()>& work) = 0;
  // Makes sure that a checkpoint runs or begins soon. Returns false if that is not possible now.
  [[nodiscard]] virtual bool ask_for_checkpoint() { return false; }
};

}  // namespace starling::replica
