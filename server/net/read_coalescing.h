// Decides when an event loop pauses, so that one iteration serves the requests of several clients.
#pragma once

#include <cstddef>
#include <cstdint>

namespace starling::net {

// An iteration has fixed costs: the thread is woken, asks epoll, writes the log and sends to each
// peer. With many clients that send one command at a time, an iteration serves two or three of
// them, and these costs are a fourth of all. A pause of some microseconds lets more requests share
// them (decision 0043). The loop never pauses for a few clients, whose speed depends on the time of
// a round trip, nor if requests are so rare that a pause would gather none, nor while iterations
// are large anyway. Runs on: the loop's thread.
class ReadCoalescing {
 public:
  static constexpr std::uint64_t period_us =
      60;  // from the begin of an iteration to that of the next

  // Each socket has one, so that it counts once in a window.
  struct Socket {
    std::uint64_t window = 0;
  };

  void begin_turn(std::uint64_t now_us);
  void serve(Socket& socket);
  // How long to wait before the next iteration; mostly 0.
  [[nodiscard]] std::uint64_t pause_us(std::uint64_t now_us) const;

 private:
  struct Load {
    std::size_t sockets = 0;  // different ones
    std::size_t events = 0;
  };

  std::uint64_t window_ = 0;  // the time in units of a window
  Load load_;                 // of this window
  Load load_before_;
  std::uint64_t turn_began_us_ = 0;
  std::size_t events_of_turn_ = 0;
};

}  // namespace starling::net
