// The rule by which a listener refuses requests under overload, with an artificial clock.
#include "server/resp/load_shedder.h"

#include <algorithm>
#include <list>

#include <doctest/doctest.h>

namespace starling::resp {
namespace {

// Each client would like to send `wanted` requests of one byte a tick, and the node runs 100 of
// them.
struct Overload {
  struct Sender {
    Sender(LoadShedder& shedder, std::size_t a_tick, std::size_t in_flight)
        : client(shedder), wanted(a_tick), bound(in_flight) {}
    LoadShedder::Client client;
    std::size_t wanted;
    std::size_t bound;
    std::size_t backlog = 0;
    std::size_t refused = 0;
  };

  void add(std::size_t clients, std::size_t wanted, std::size_t bound = SIZE_MAX) {
    for (; clients > 0; --clients) {
      senders.emplace_back(shedder, wanted, bound);
    }
  }
  // Returns true if anything was refused.
  bool run(int seconds) {
    constexpr std::uint64_t tick_us = 100'000;
    const std::uint64_t before = shedder.refused();
    for (int tick = 0; tick < seconds * 10; ++tick) {
      now_us += tick_us;
      for (Sender& one : senders) {
        const std::size_t sent = std::min(one.wanted, one.bound - one.backlog);
        one.client.received(sent);
        one.backlog = std::max<std::size_t>(one.backlog + sent, 100) - 100;
        for (; one.backlog > 0 && one.client.refuses(tick_us); --one.backlog) {
          ++one.refused;
        }
        if (one.client.wants_sample(now_us)) {
          one.client.sample(one.backlog, 0, now_us);
        }
      }
      shedder.end_tick(now_us);
    }
    return shedder.refused() > before;
  }

  LoadShedder shedder;
  std::list<Sender> senders;
  std::uint64_t now_us = 1'000'000;
};

TEST_CASE_FIXTURE(Overload,
                  "clients whose backlog grows for ten seconds are refused until they send less") {
  add(50, 200);
  CHECK_FALSE(run(9));
  CHECK(run(2));
  CHECK(senders.front().backlog == 0);
  for (Sender& one : senders) {
    one.wanted = 50;
  }
  CHECK_FALSE(run(2));
  CHECK_FALSE(senders.front().client.is_shed());
}

TEST_CASE_FIXTURE(Overload, "clients that bound their requests in flight are not refused") {
  SUBCASE("with a deep queue") { add(1000, 100'000, 1'000'000); }
  SUBCASE("if they reach the bound after eight seconds") { add(50, 200, 8000); }
  SUBCASE("if they creep towards a low bound") { add(50, 101, 1000); }
  CHECK_FALSE(run(120));
}

TEST_CASE_FIXTURE(Overload, "a bounded client is served while others are refused") {
  add(1, 10'000, 10'000);
  add(50, 200);
  CHECK(run(30));
  CHECK(senders.front().refused == 0);
}

TEST_CASE_FIXTURE(Overload, "clients are judged anew after a minute of refusals") {
  add(50, 200);
  CHECK(run(71));
  CHECK_FALSE(run(5));
  CHECK(run(10));
}

TEST_CASE_FIXTURE(Overload,
                  "an import over 32 connections is served, and closed ones do not count") {
  for (int import = 0; import < 2; ++import) {
    add(32, 200);
    CHECK_FALSE(run(30));
    senders.clear();
  }
}

TEST_CASE_FIXTURE(Overload, "--overload wait refuses nothing, and ends refusals at once") {
  shedder.allow(false);
  add(50, 200);
  CHECK_FALSE(run(30));
  shedder.allow(true);
  CHECK(run(1));
  shedder.allow(false);
  CHECK_FALSE(run(1));
}

}  // namespace
}  // namespace starling::resp
