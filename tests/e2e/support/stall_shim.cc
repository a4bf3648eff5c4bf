// Imitates a busy machine without using its processors: each process stands still for one in five
// slots of $STARLING_STALL_MS, each at other times. `tests/e2e/run --stalls` loads it with
// LD_PRELOAD into every program of a scenario. A thread stands still after it has waited for input.
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <dlfcn.h>

namespace {

constexpr std::uint64_t second_ns = 1'000'000'000;

bool is_stalled(std::uint64_t slot) {
  std::uint64_t mixed = (slot ^ (static_cast<std::uint64_t>(::getpid()) << 40U));
  mixed = (mixed ^ (mixed >> 31U)) * 0x9e3779b97f4a7c15;
  mixed = (mixed ^ (mixed >> 29U)) * 0xbf58476d1ce4e5b9;
  return (mixed >> 32U) % 5 == 0;
}

void stall_if_due() {
  static const std::uint64_t slot_ns = [] {
    const char* text = std::getenv("STARLING_STALL_MS");
    return text == nullptr ? 0 : std::strtoull(text, nullptr, 10) * 1'000'000;
  }();
  if (slot_ns == 0) {
    return;
  }
  timespec now{};
  ::syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now);
  const std::uint64_t now_ns =
      static_cast<std::uint64_t>(now.tv_sec) * second_ns + static_cast<std::uint64_t>(now.tv_nsec);
  if (is_stalled(now_ns / slot_ns)) {
    ::usleep(static_cast<useconds_t>((slot_ns - now_ns % slot_ns) / 1000));
  }
}

template <auto function, class... Arguments>
auto call_and_stall(const char* name, Arguments... arguments) {
  static const auto next = reinterpret_cast<decltype(function)>(::dlsym(RTLD_NEXT, name));
  const auto result = next(arguments...);
  const int error = errno;
  stall_if_due();
  errno = error;
  return result;
}

}  // namespace

extern "C" {

int epoll_wait(int set, epoll_event* events, int max, int timeout_ms) {
  return call_and_stall<epoll_wait>("epoll_wait", set, events, max, timeout_ms);
}

int epoll_pwait(int set, epoll_event* events, int max, int timeout_ms, const sigset_t* signals) {
  return call_and_stall<epoll_pwait>("epoll_pwait", set, events, max, timeout_ms, signals);
}

int poll(pollfd* files, nfds_t count, int timeout_ms) {
  return call_and_stall<poll>("poll", files, count, timeout_ms);
}

ssize_t recv(int socket, void* buffer, size_t size, int flags) {
  return call_and_stall<recv>("recv", socket, buffer, size, flags);
}

}  // extern "C"
