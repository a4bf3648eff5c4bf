// A node stops: clients get their last replies, peers a goodbye, and the log its last sync.
#include <chrono>
#include <signal.h>
#include <unistd.h>
#include <utility>

#include "server/node/node_impl.h"
#include "server/runtime/service_manager.h"

namespace starling {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds stop_look_interval{20};
constexpr milliseconds stop_patience{2'000};  // for the last replies and goodbyes
constexpr unsigned stop_limit_s =
    8;  // after that the process ends at once, which loses nothing either
constexpr milliseconds longest_write{60'000};  // a stop waits so long for a writing command

void end_late(int) {
  constexpr char line[] =
      "kvd: stopping took too long and ends here; what was acknowledged is in the log\n";
  (void)!::write(STDERR_FILENO, line, sizeof line - 1);
  ::_exit(0);
}

}  // namespace

void Node::Impl::watch_signals() {
  if (!stopping) {
    signals.add(SIGINT);
    signals.add(SIGTERM);
  }
  signals.async_wait([this](std::error_code error, int) {
    if (error) {
      return;
    }
    if (stopping) {
      log.warning("stopped at once by a second signal; what was acknowledged is in the log");
      ::_exit(0);
    }
    begin_stop("signal");
    watch_signals();
  });
}

void Node::Impl::begin_stop(const char* why) {
  if (std::exchange(stopping, true)) {
    return;
  }
  log.info("stopping", {{"why", why}});
  tell_service_manager("STOPPING=1");
  ::signal(SIGALRM, end_late);
  ::alarm(stop_limit_s);
  on_ready = nullptr;
  client_acceptor.reset();
  peer_acceptor.reset();
  resp_acceptor.reset();
  driver->step(replica::StopRequested{});
  client_door->drain();
  resp_door->drain();
  stop_begun = std::chrono::steady_clock::now();
  look_whether_stopped();
}

void Node::Impl::look_whether_stopped() {
  stop_timer.expires_after(stop_look_interval);
  stop_timer.async_wait([this](std::error_code error) {
    if (error) {
      return;
    }
    const auto since = std::chrono::steady_clock::now() - stop_begun;
    const bool done = client_door->empty() && resp_door->empty() && peer_door->empty();
    const bool writes = resp_door->writes() && since < longest_write;
    if (writes) {
      ::alarm(stop_limit_s);  // a running write restarts the time limit
    }
    if (done || (since > stop_patience && !writes)) {
      context.stop();
    } else {
      look_whether_stopped();
    }
  });
}

Node::Impl::~Impl() {
  end_background();
  if (resp_door) {
    shutdown_callers = resp_door->take_shutdown_callers();
  }
}

// Syncs the log before it stops the other threads: a running checkpoint may take long, and the
// process may be killed meanwhile.
void Node::Impl::end_background() {
  http.reset();
  log_sync.stop();
  if (driver) {
    driver->final_sync();
  }
  if (fetcher) {
    fetcher->stop();
  }
  access_tools.stop();
  readers.stop();
  transfer.stop();
  checkpoints.stop();
  urgent.stop();
  if (tracing) {
    tracing->stop();
  }
  ::alarm(0);
}

}  // namespace starling
