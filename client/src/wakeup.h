// Lets one coroutine wait for the first of several events: an answer, a stop request or a time.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <vector>

#include <asio/awaitable.hpp>
#include <asio/steady_timer.hpp>

#include "client/src/dispatcher.h"

namespace starling {

// It remembers no event, so test the condition before each wait. Copies share one timer.
// Strand: the given one, or one within it.
class Wakeup {
 public:
  using Clock = std::chrono::steady_clock;
  // Empty until the call has ended. Drop the pointer to ignore the answer.
  using Answer = std::shared_ptr<std::optional<Result<Reply>>>;
  using StopCallback = std::stop_callback<std::function<void()>>;

  explicit Wakeup(const Engine::Strand& strand)
      : timer_(std::make_shared<asio::steady_timer>(strand)) {}

  void notify() const { timer_->cancel(); }
  // Notifies at a stop request from any thread, while the result lives.
  [[nodiscard]] std::unique_ptr<StopCallback> notify_on(const std::stop_token& stop) const;
  // Notifies at the answer.
  [[nodiscard]] Answer submit(Dispatcher& dispatcher, std::vector<Command> commands,
                              const CallOptions& options) const;

  asio::awaitable<void> wait(Clock::time_point until) const;
  asio::awaitable<Result<Reply>> take(Answer answer) const;

 private:
  std::shared_ptr<asio::steady_timer> timer_;
};

// Rounded up, and negative for a time in the past.
[[nodiscard]] inline std::chrono::milliseconds time_until(Wakeup::Clock::time_point when) {
  return std::chrono::ceil<std::chrono::milliseconds>(when - Wakeup::Clock::now());
}

}  // namespace starling
