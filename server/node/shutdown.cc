#include "server/node/shutdown.h"

#include <signal.h>
#include <unistd.h>

#include <asio/post.hpp>

#include "server/runtime/service_manager.h"

namespace starling {
namespace {

constexpr unsigned shutdown_limit_seconds = 8;

void end_late(int) {
  constexpr char line[] =
      "kvd: stopping took too long and ends here; what was acknowledged is in the log\n";
  (void)!::write(STDERR_FILENO, line, sizeof line - 1);
  ::_exit(0);
}

}  // namespace

void Shutdown::watch_signals() {
  signals_.add(SIGINT);
  signals_.add(SIGTERM);
  await_signal();
}

void Shutdown::request(const char* why) {
  asio::post(context_, [this, why] { begin(why); });
}

void Shutdown::finish() { ::alarm(0); }

void Shutdown::await_signal() {
  signals_.async_wait([this](std::error_code error, int) {
    if (error) {
      return;
    }
    if (has_begun()) {
      log_.warning("stopped at once by a second signal; what was acknowledged is in the log");
      ::_exit(0);
    }
    begin("signal");
    await_signal();
  });
}

void Shutdown::begin(const char* why) {
  if (has_begun()) {
    return;
  }
  begun_ = std::chrono::steady_clock::now();
  log_.info("stopping", {{"why", why}});
  tell_service_manager("STOPPING=1");
  ::signal(SIGALRM, end_late);
  ::alarm(shutdown_limit_seconds);
  listeners_.drain();
  await_listeners();
}

void Shutdown::await_listeners() {
  static constexpr std::chrono::milliseconds poll_interval{20};
  static constexpr std::chrono::seconds drain_timeout{2};
  static constexpr std::chrono::seconds write_timeout{60};  // for a long command that writes
  timer_.expires_after(poll_interval);
  timer_.async_wait([this](std::error_code error) {
    if (error) {
      return;
    }
    const auto elapsed = std::chrono::steady_clock::now() - *begun_;
    const bool waits = listeners_.redis().owes_replies() && elapsed < write_timeout;
    if (waits) {
      ::alarm(shutdown_limit_seconds);  // a running write restarts the time limit
    }
    if (listeners_.empty() || (elapsed > drain_timeout && !waits)) {
      context_.stop();
    } else {
      await_listeners();
    }
  });
}

}  // namespace starling
