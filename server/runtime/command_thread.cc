#include "server/runtime/command_thread.h"

#include <algorithm>
#include <system_error>
#include <utility>

namespace starling {

CommandThread::CommandThread(CommandFn work, Clock clock, Pace pace)
    : work_(std::move(work)), clock_(std::move(clock)), pace_(pace), thread_([this] { run(); }) {}

CommandThread::~CommandThread() {
  unwanted_ = true;
  while (!take_turn()) {
    std::this_thread::yield();  // until run_off_thread has ended
  }
  thread_.join();
}

std::unique_ptr<resp::LongCommand> CommandThread::start(CommandFn work, Clock clock, Pace pace) {
  try {
    return std::make_unique<CommandThread>(std::move(work), std::move(clock), pace);
  } catch (const std::system_error&) {
    return nullptr;
  }
}

bool CommandThread::take_turn() {
  if (!ended_ && !is_aside()) {
    resting_ = false;
    turn_began_us_ = looked_us_ = clock_().monotonic_us;
    to_command_.release();
    to_main_thread_.acquire();
    busy_us_ += clock_().monotonic_us - turn_began_us_;
  }
  return ended_;
}

void CommandThread::run() {
  to_command_.acquire();
  if (!unwanted_) {
    work_(*this);
  }
  ended_ = true;
  to_main_thread_.release();
}

// Reads the clock only at some calls, because a clock read costs almost as much as a cell. The work
// between two calls may be one cell or a whole page of keys. So the less time passed between two
// clock reads, the more calls are skipped before the next one.
bool CommandThread::should_yield() {
  constexpr unsigned max_asked = 8;
  constexpr unsigned looks_per_turn = 16;
  if (++asked_ < asked_per_look_) {
    return false;
  }
  const std::uint64_t now_us = clock_().monotonic_us;
  const bool often = (now_us - std::exchange(looked_us_, now_us)) * looks_per_turn < pace_.turn_us;
  asked_per_look_ = often ? std::min(2 * asked_per_look_, max_asked) : 1;
  asked_ = 0;
  return unwanted_ || now_us - turn_began_us_ >= pace_.turn_us;
}

std::optional<replica::Now> CommandThread::yield() {
  if (!unwanted_) {
    to_main_thread_.release();
    to_command_.acquire();
  }
  return unwanted_ ? std::nullopt : std::optional(clock_());
}

std::optional<replica::Now> CommandThread::yield_until_writable() {
  resting_ = true;
  return yield();
}

std::optional<replica::Now> CommandThread::run_off_thread(const std::function<void()>& work) {
  if (!unwanted_) {
    aside_.store(true, std::memory_order_relaxed);  // the semaphore orders this store
    to_main_thread_.release();
    work();
    aside_.store(false, std::memory_order_release);
    to_command_.acquire();
  }
  return unwanted_ ? std::nullopt : std::optional(clock_());
}

}  // namespace starling
