// Runs a long command on a thread of its own, so that the command can pause in the middle.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <thread>

#include "server/resp/long_command.h"
#include "server/runtime/semaphore.h"

namespace starling {

// The thread and the main thread take turns, by two semaphores. They never run at the same time,
// except during `run_off_thread`, so the core needs no locks.
// Runs on: main thread. `CommandFn` runs on the thread while the main thread waits.
class CommandThread final : public resp::LongCommand, private replica::Yielder {
 public:
  CommandThread(CommandFn work, Clock clock, Pace pace);
  ~CommandThread() override;

  [[nodiscard]] static std::unique_ptr<resp::LongCommand> start(CommandFn work, Clock clock,
                                                                Pace pace);

  bool take_turn() override;
  [[nodiscard]] bool rests() const override { return resting_ || is_aside(); }
  [[nodiscard]] std::uint64_t busy_us() const override {
    return busy_us_ + clock_().monotonic_us - turn_began_us_;
  }

 private:
  // -- replica::Yielder: called by the command, on its thread --
  bool should_yield() override;
  [[nodiscard]] std::size_t ops_per_part() const override { return pace_.ops_per_part; }
  std::optional<replica::Now> yield() override;
  std::optional<replica::Now> yield_until_writable() override;
  std::optional<replica::Now> run_off_thread(const std::function<void()>& work) override;

  void run();
  [[nodiscard]] bool is_aside() const { return aside_.load(std::memory_order_acquire); }

  CommandFn work_;
  Clock clock_;
  Pace pace_;
  std::uint64_t turn_began_us_ = 0;
  std::uint64_t busy_us_ = 0;
  std::uint64_t looked_us_ = 0;
  unsigned asked_ = 0;  // calls of should_yield since looked_us_
  unsigned asked_per_look_ = 1;
  bool ended_ = false;
  bool resting_ = false;
  bool unwanted_ = false;
  std::atomic<bool> aside_ = false;
  // Each semaphore wakes one side and so hands the turn to it.
  Semaphore to_command_;
  Semaphore to_main_thread_;
  std::thread thread_;  // the last member, because the thread uses all others
};

}  // namespace starling
