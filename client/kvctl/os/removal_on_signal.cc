#include "client/kvctl/os/removal_on_signal.h"

#include <atomic>
#include <csignal>
#include <unistd.h>
#include <utility>

namespace starling {
namespace {

std::atomic<const char*> path_to_remove = nullptr;  // NOLINT: for the handler

void remove_and_end(int signal) {
  if (const char* const path = path_to_remove.load()) {
    (void)::unlink(path);
  }
  (void)std::signal(signal, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  (void)std::raise(signal);
  ::_exit(128 + signal);  // the first process of a container outlives the signal
}

void replace_handlers(sighandler_t from, sighandler_t to) {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    struct sigaction now{};
    if (::sigaction(signal, nullptr, &now) == 0 && now.sa_handler == from) {
      (void)std::signal(signal, to);
    }
  }
}

}  // namespace

RemovalOnSignal::RemovalOnSignal(std::string path) : path_(std::move(path)) {
  if (const char* none = nullptr; path_to_remove.compare_exchange_strong(none, path_.c_str())) {
    replace_handlers(SIG_DFL, remove_and_end);
  }
}

RemovalOnSignal::~RemovalOnSignal() {
  if (const char* own = path_.c_str(); path_to_remove.compare_exchange_strong(own, nullptr)) {
    replace_handlers(remove_and_end, SIG_DFL);
  }
}

}  // namespace starling
