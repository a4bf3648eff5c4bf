// The rule by which an event loop pauses between two turns, with an artificial clock.
#include "server/net/read_coalescing.h"

#include <vector>

#include <doctest/doctest.h>

namespace starling::net {
namespace {

struct Turns {
  ReadCoalescing coalescing;
  std::uint64_t now_us = 1'000'000;
  std::vector<ReadCoalescing::Socket> sockets{100};
  std::size_t next = 0;

  // For 20 ms a turn begins every `every_us`, and serves the next `each` of the clients. Returns
  // the pause after the last turn, which takes `took_us`.
  std::uint64_t pause_after(std::size_t clients, std::size_t each, std::uint64_t every_us,
                            std::uint64_t took_us = 20) {
    for (const std::uint64_t end_us = now_us + 20'000; now_us < end_us;) {
      coalescing.begin_turn(now_us += every_us);
      for (std::size_t i = 0; i < each; ++i) {
        coalescing.serve(sockets[next++ % clients]);
      }
    }
    return coalescing.pause_us(now_us + took_us);
  }
};

TEST_CASE("a loop that serves many clients in small turns pauses for the rest of the period") {
  CHECK(Turns().pause_after(50, 2, 30) == ReadCoalescing::period_us - 20);
  CHECK(Turns().pause_after(50, 2, 30, ReadCoalescing::period_us - 5) == 0);
  CHECK(Turns().pause_after(50, 2, 30, 2 * ReadCoalescing::period_us) == 0);
}

TEST_CASE("a loop never pauses for a few clients, for rare requests, or after a large turn") {
  CHECK(Turns().pause_after(1, 1, 25) == 0);
  CHECK(Turns().pause_after(15, 2, 30) == 0);
  CHECK(Turns().pause_after(50, 1, 100) == 0);
  CHECK(Turns().pause_after(50, 20, 100) == 0);
}

TEST_CASE("a lone client after a busy time does not wait") {
  Turns turns;
  REQUIRE(turns.pause_after(50, 2, 30) > 0);
  CHECK(turns.pause_after(1, 1, 20'000) == 0);
}

}  // namespace
}  // namespace starling::net
