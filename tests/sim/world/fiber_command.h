// Runs a long command on its own stack, without a thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include <ucontext.h>

#include "server/resp/long_command.h"

namespace starling::sim {

// Replaces CommandThread (server/runtime) in the simulator. It switches stacks instead of threads,
// so that a run depends only on its seed. The length of a turn is a number of cells, not a time.
class FiberCommand : public resp::LongCommand, private replica::Yielder {
 public:
  // `cells` returns the number of cells for the next turn.
  FiberCommand(CommandFn work, Clock clock, const Pace& pace, std::function<std::size_t()> cells);
  ~FiberCommand() override;

  bool take_turn() override;
  [[nodiscard]] bool rests() const override { return true; }  // the port schedules the turns
  [[nodiscard]] std::uint64_t busy_us() const override { return 0; }

 private:
  // -- replica::Yielder: called by the command --
  bool should_yield() override;
  [[nodiscard]] std::size_t ops_per_part() const override { return pace_.ops_per_part; }
  std::optional<replica::Now> yield() override;
  std::optional<replica::Now> yield_until_writable() override { return yield(); }
  std::optional<replica::Now> run_off_thread(const std::function<void()>& work) override;

  static void enter(unsigned high, unsigned low);  // makecontext passes only integers
  void to_command();

  CommandFn work_;
  Clock clock_;
  Pace pace_;
  std::function<std::size_t()> cells_;
  std::size_t cells_left_ = 0;
  bool begun_ = false;
  bool ended_ = false;
  bool unwanted_ = false;
  std::unique_ptr<std::byte[]> stack_;
  ucontext_t command_{};
  ucontext_t strand_{};
};

}  // namespace starling::sim
