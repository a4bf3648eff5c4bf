#include "server/net/read_coalescing.h"

#include <utility>

namespace starling::net {
namespace {

constexpr std::uint64_t window_us = 4'000;
constexpr std::size_t fewest_sockets = 16;
constexpr std::size_t fewest_events =
    window_us * 3 / 2 / ReadCoalescing::period_us;  // 25,000 a second
constexpr std::uint64_t shortest_pause_us = 10;     // a shorter one costs more than it saves

}  // namespace

void ReadCoalescing::begin_turn(std::uint64_t now_us) {
  const std::uint64_t window = now_us / window_us;
  if (window != window_) {
    load_before_ = window == window_ + 1 ? load_ : Load{};
    load_ = {};
    window_ = window;
  }
  turn_began_us_ = now_us;
  events_of_turn_ = 0;
}

void ReadCoalescing::serve(Socket& socket) {
  load_.sockets += std::exchange(socket.window, window_) == window_ ? 0 : 1;
  ++load_.events;
  ++events_of_turn_;
}

std::uint64_t ReadCoalescing::pause_us(std::uint64_t now_us) const {
  const bool is_crowded =
      load_before_.sockets >= fewest_sockets && load_before_.events >= fewest_events;
  // If a large part of the clients has just been served, a pause would make the rest wait for them.
  const bool was_small = events_of_turn_ * 4 <= load_before_.sockets;
  const std::uint64_t next_us = turn_began_us_ + period_us;
  return is_crowded && was_small && next_us >= now_us + shortest_pause_us ? next_us - now_us : 0;
}

}  // namespace starling::net
