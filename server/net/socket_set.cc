#include "server/net/socket_set.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <sys/prctl.h>
#include <system_error>
#include <thread>
#include <utility>

#include "server/net/monotonic_clock.h"

namespace starling::net {
namespace {

// While sockets are always ready, the event loop does its other work after this many iterations.
constexpr int turns_in_a_row = 16;

// After a longer iteration the next one begins with another socket.
constexpr std::uint64_t long_turn_us = 5'000;

int make_epoll() {
  const int epoll = ::epoll_create1(EPOLL_CLOEXEC);
  if (epoll < 0) {
    throw std::system_error(errno, std::generic_category(), "epoll_create1");
  }
  return epoll;
}

}  // namespace

SocketSet::SocketSet(asio::io_context& context) : epoll_(context, make_epoll()) { wait(); }

void SocketSet::want(Member& member, int socket, std::uint32_t before, std::uint32_t events) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = &member;
  const int change = before == 0 ? EPOLL_CTL_ADD : events == 0 ? EPOLL_CTL_DEL : EPOLL_CTL_MOD;
  (void)::epoll_ctl(epoll_.native_handle(), change, socket, &event);
  sockets_ += change == EPOLL_CTL_ADD ? 1 : 0;
  sockets_ -= change == EPOLL_CTL_DEL ? 1 : 0;
  if (events == 0) {
    for (epoll_event& untold : untold_) {
      if (untold.data.ptr == &member) {
        untold.data.ptr = nullptr;
      }
    }
  }
}

bool SocketSet::run_behind_turn(std::move_only_function<void()>& task) {
  if (in_turn_) {
    behind_.push_back(std::move(task));
  }
  return in_turn_;
}

void SocketSet::wait() {
  epoll_.async_wait(asio::posix::stream_descriptor::wait_read, [this](std::error_code error) {
    if (!error) {
      for (int turn = 0; turn < turns_in_a_row && take_turn(); ++turn) {
        gather();
      }
      wait();
    }
  });
}

bool SocketSet::take_turn() {
  const std::uint64_t now_us = monotonic_time_us();
  const int ready =
      ::epoll_wait(epoll_.native_handle(), events_.data(), static_cast<int>(events_.size()), 0);
  if (ready <= 0) {
    is_idle_ = true;
    return false;
  }
  in_turn_ = true;
  untold_ = std::span(events_).first(static_cast<std::size_t>(ready));
  note_turn(now_us);
  coalescing_.begin_turn(now_us);
  while (!untold_.empty()) {
    const epoll_event event = untold_.front();
    untold_ = untold_.subspan(1);
    if (event.data.ptr != nullptr) {
      constexpr std::uint32_t failed = EPOLLERR | EPOLLHUP;
      Member& member = *static_cast<Member*>(event.data.ptr);
      coalescing_.serve(member.coalescing_);
      member.ready((event.events & failed) != 0 ? EPOLLIN | EPOLLOUT | EPOLLRDHUP : event.events);
    }
  }
  in_turn_ = false;
  for (auto& task : std::exchange(behind_, {})) {
    task();
  }
  return true;
}

void SocketSet::gather() {
  if (const std::uint64_t pause_us = coalescing_.pause_us(monotonic_time_us())) {
    // By default Linux lets a sleep last 50 µs longer, which is as long as the pause itself.
    [[maybe_unused]] static thread_local const int is_exact = ::prctl(PR_SET_TIMERSLACK, 1'000UL);
    std::this_thread::sleep_for(std::chrono::microseconds(pause_us));
  }
}

// The kernel reports each ready socket before it reports another one for the second time. So a
// socket waits for as many iterations as it takes to report all.
void SocketSet::note_turn(std::uint64_t now_us) {
  const auto began_us = [this](std::size_t turns_ago) -> std::uint64_t& {
    return began_us_[(turns_ - turns_ago) % began_us_.size()];
  };
  if (std::exchange(is_idle_, false)) {
    awake_since_us_ = now_us;
  }
  const std::size_t turns = std::min(sockets_ / events_.size() + 1, began_us_.size() - 1);
  ready_since_us_ = std::max(awake_since_us_, began_us(turns));
  // Under load the order is the same each time, and the last socket would always wait the longest.
  if (now_us > std::max(awake_since_us_, began_us(1)) + long_turn_us) {
    first_ = (first_ + 1) % untold_.size();
    std::ranges::rotate(untold_, untold_.begin() + static_cast<std::ptrdiff_t>(first_));
  }
  began_us(0) = now_us;
  ++turns_;
}

}  // namespace starling::net
