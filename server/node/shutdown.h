// A node stops: clients get their last replies, and peers a goodbye.
#pragma once

#include <chrono>
#include <optional>

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>

#include "server/node/listeners.h"
#include "server/telemetry/log.h"

namespace starling {

// Stops the event loop once the listeners are drained. A shutdown that takes too long ends the
// process, which loses no acknowledged write. Runs on: main thread.
class Shutdown {
 public:
  Shutdown(asio::io_context& context, Listeners& listeners, Log& log)
      : context_(context), listeners_(listeners), log_(log) {}

  // SIGTERM and SIGINT begin the shutdown from now on. A second signal ends the process.
  void watch_signals();
  // May be called from any thread.
  void request(const char* why);
  [[nodiscard]] bool has_begun() const { return begun_.has_value(); }
  // The background threads have stopped, so the time limit ends.
  static void finish();

 private:
  void await_signal();
  void begin(const char* why);
  void await_listeners();

  asio::io_context& context_;
  Listeners& listeners_;
  Log& log_;
  asio::signal_set signals_{context_};
  asio::steady_timer timer_{context_};
  std::optional<std::chrono::steady_clock::time_point> begun_;
};

}  // namespace starling
