// The rule by which a door refuses requests under overload, with an artificial clock.
#include "server/resp/load_shedder.h"

#include <vector>

#include <doctest/doctest.h>

namespace starling::resp {
namespace {

constexpr std::uint64_t ms = 1000;

struct Overload {
  LoadShedder shedder;
  std::uint64_t now_us = 1'000 * ms;
  std::vector<LoadShedder::Client> connections{10'000};

  // Ticks of 50 ms. In each of them every client sends a request that has waited for `waited_us`.
  void run(std::uint64_t for_us, std::size_t clients, std::uint64_t waited_us, bool sends_more) {
    for (const std::uint64_t end_us = now_us + for_us; now_us < end_us; now_us += 50 * ms) {
      shedder.end_tick(now_us);
      for (std::size_t i = 0; i < clients; ++i) {
        (void)shedder.refuses(waited_us);
        const bool has_sent_more = shedder.asks_for_more(waited_us) && sends_more;
        shedder.answered(connections[i], waited_us, has_sent_more);
      }
    }
  }

  // Ticks of one command that takes 20 ms. Each client is served `in_a_row` times and has sent
  // more.
  void run_slowly(std::size_t ticks, std::size_t clients, std::size_t in_a_row) {
    for (std::size_t tick = 0; tick < ticks; ++tick) {
      shedder.answered(connections[tick / in_a_row % clients], 500 * ms, true);
      shedder.end_tick(now_us += 20 * ms);
    }
  }
};

TEST_CASE("many clients that go on sending while they are late are an overload after a second") {
  Overload node;
  node.run(1'050 * ms, 50, 100 * ms, true);
  CHECK_FALSE(node.shedder.refuses(100 * ms));
  node.run(250 * ms, 50, 100 * ms, true);
  CHECK(node.shedder.refuses(100 * ms));
  CHECK_FALSE(node.shedder.refuses(5 * ms));  // a request that has just come is served
  CHECK(node.shedder.refused() > 0);
}

TEST_CASE("clients that wait for their replies are never refused, however many they are") {
  Overload node;
  node.run(60'000 * ms, 10'000, 500 * ms, false);
  CHECK_FALSE(node.shedder.is_on());
}

TEST_CASE("an import over a few connections is no overload, however long its pipelines are") {
  Overload node;
  node.run(60'000 * ms, 32, 2'000 * ms, true);
  CHECK_FALSE(node.shedder.is_on());
}

TEST_CASE("a short peak is no overload, and neither are several with pauses between them") {
  Overload node;
  for (int peak = 0; peak < 20; ++peak) {
    node.run(950 * ms, 50, 100 * ms, true);
    node.run(600 * ms, 1, ms, false);  // so the peaks begin at every place in a round
    CHECK_FALSE(node.shedder.is_on());
  }
}

TEST_CASE("ticks that take seconds are an overload, too") {
  Overload node;
  for (int tick = 0; tick < 3; ++tick) {
    node.shedder.end_tick(node.now_us += 3'900 * ms);
    for (std::size_t i = 0; i < 50; ++i) {
      node.shedder.answered(node.connections[i], 4'000 * ms, true);
    }
  }
  CHECK(node.shedder.is_on());
}

TEST_CASE("commands so slow that few clients are served in a second are an overload, too") {
  Overload node;
  node.run_slowly(150, 50, 1);
  CHECK(node.shedder.is_on());
}

TEST_CASE("slow commands of few clients, or of one connection after another, are no overload") {
  Overload few;
  few.run_slowly(3000, 32, 1);
  CHECK_FALSE(few.shedder.is_on());
  Overload one_after_another;
  one_after_another.run_slowly(3000, 1000, 3);
  CHECK_FALSE(one_after_another.shedder.is_on());
}

TEST_CASE("requests of many clients may wait longer, because each costs time of its own") {
  Overload few;
  few.run(1'300 * ms, 50, 100 * ms, true);
  CHECK(few.shedder.refuses(15 * ms));
  Overload many;
  many.run(1'300 * ms, 100, 100 * ms, true);
  CHECK_FALSE(many.shedder.refuses(15 * ms));
  CHECK(many.shedder.refuses(25 * ms));
}

TEST_CASE("with --overload wait nothing is refused, from that moment on") {
  Overload node;
  node.run(1'300 * ms, 50, 100 * ms, true);
  REQUIRE(node.shedder.refuses(100 * ms));
  const std::uint64_t refused = node.shedder.refused();
  node.shedder.allow(false);
  node.run(10'000 * ms, 50, 100 * ms, true);
  CHECK_FALSE(node.shedder.refuses(100 * ms));
  CHECK(node.shedder.refused() == refused);

  node.shedder.allow(true);
  node.run(950 * ms, 50, 100 * ms, true);
  CHECK_FALSE(node.shedder.is_on());  // an overload has to last for a second again
  node.run(500 * ms, 50, 100 * ms, true);
  CHECK(node.shedder.is_on());
}

TEST_CASE("the overload is over when nothing had to be refused for a second") {
  Overload node;
  node.run(1'300 * ms, 50, 100 * ms, true);
  REQUIRE(node.shedder.refuses(30 * ms));
  node.run(1'000 * ms, 50, ms / 2, true);
  CHECK(node.shedder.is_on());  // one was refused in this second
  node.run(1'100 * ms, 50, ms / 2, true);
  CHECK_FALSE(node.shedder.is_on());
}

TEST_CASE("the overload is over when only clients are left that wait for their replies") {
  Overload node;
  node.run(1'300 * ms, 50, 100 * ms, true);
  node.run(900 * ms, 50, 30 * ms, false);
  CHECK(node.shedder.is_on());
  node.run(1'200 * ms, 50, 30 * ms, false);
  CHECK_FALSE(node.shedder.is_on());
}

}  // namespace
}  // namespace starling::resp
