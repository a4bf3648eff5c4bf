// Circuit breakers and the retry budget of the client, with an artificial clock.
#include "client/src/endpoints.h"

#include <doctest/doctest.h>

namespace starling {
namespace {

using namespace std::chrono_literals;

struct Clocked {
  Endpoints endpoints{{"a", "b", "c"}};
  Endpoints::Clock::time_point now{1h};

  [[nodiscard]] Breaker breaker(std::size_t i) const { return endpoints.status(0)[i].breaker; }
  // The state of the first breaker after a probe that is due.
  Breaker probe_first(Endpoints::Duration latency) {
    REQUIRE(endpoints.take_due_probe(2, now) == 0);
    endpoints.probed(0, latency, now);
    return breaker(0);
  }
};

TEST_CASE("a failed endpoint is tried after all others of a round, and not left out") {
  Clocked all;
  all.endpoints.begin_round();
  all.endpoints.tried(0);
  all.endpoints.failed(1, "refused", all.now);
  CHECK(all.endpoints.next(0) == 2);
  all.endpoints.tried(2);
  CHECK(all.endpoints.next(2) == 1);
  all.endpoints.tried(1);
  CHECK(all.endpoints.next(1) == 2);  // the next round begins where the breaker is closed
}

TEST_CASE("an open breaker gets one probe after a pause, which doubles with each failure") {
  Clocked all;
  all.endpoints.failed(1, "refused", all.now);
  CHECK(all.breaker(1) == Breaker::open);
  for (const auto pause : {1s, 2s, 4s, 8s, 16s, 30s, 30s}) {
    CAPTURE(pause.count());
    CHECK_FALSE(all.endpoints.take_due_probe(2, all.now + pause - 1ms));
    all.now += pause;
    REQUIRE(all.endpoints.take_due_probe(2, all.now) == 1);
    CHECK(all.breaker(1) == Breaker::half_open);
    CHECK_FALSE(all.endpoints.take_due_probe(2, all.now + 1h));  // a single one
    all.endpoints.probed(1, std::nullopt, all.now);
    CHECK(all.breaker(1) == Breaker::open);
  }
  all.now += 30s;
  REQUIRE(all.endpoints.take_due_probe(2, all.now) == 1);
  all.endpoints.probed(1, 2ms, all.now);
  CHECK(all.breaker(1) == Breaker::closed);
  CHECK(all.endpoints.status(0)[1].openings == 1);
}

TEST_CASE("an endpoint that was slow is used again only once it is as fast as the others") {
  Clocked all;
  all.endpoints.probed(2, 1ms, all.now);
  all.endpoints.is_slow(0, 100ms, 1ms, all.now);
  all.endpoints.served(0);  // an answer does not make it fast
  CHECK(all.breaker(0) == Breaker::open);
  all.now += 1s;
  CHECK(all.probe_first(90ms) == Breaker::open);
  all.now += 2s;
  CHECK(all.probe_first(3ms) == Breaker::open);
  CHECK(all.probe_first(3ms) == Breaker::open);
  CHECK(all.probe_first(3ms) == Breaker::closed);
}

TEST_CASE("an endpoint that is fast only now and then keeps its breaker open") {
  Clocked all;
  all.endpoints.probed(2, 1ms, all.now);
  all.endpoints.is_slow(0, 100ms, 1ms, all.now);
  for (const auto pause : {1s, 2s, 4s}) {
    CHECK_FALSE(all.endpoints.take_due_probe(2, all.now + pause - 1ms));
    all.now += pause;
    CHECK(all.probe_first(3ms) == Breaker::open);
    CHECK(all.probe_first(3ms) == Breaker::open);
    CHECK(all.probe_first(90ms) == Breaker::open);
  }
}

TEST_CASE("the client itself finds out when the endpoint that it connects to works again") {
  Clocked all;
  all.endpoints.failed(0, "refused", all.now);
  CHECK_FALSE(all.endpoints.take_due_probe(0, all.now + 1h));
}

TEST_CASE("an answer closes the breaker of an endpoint that had failed") {
  Clocked all;
  all.endpoints.failed(1, "refused", all.now);
  all.endpoints.served(1);
  CHECK(all.breaker(1) == Breaker::closed);
}

TEST_CASE("without a closed breaker elsewhere there is no alternative") {
  Clocked all;
  CHECK(all.endpoints.alternative(0) == 1);
  all.endpoints.failed(1, "refused", all.now);
  CHECK(all.endpoints.alternative(0) == 2);
  all.endpoints.failed(2, "refused", all.now);
  CHECK_FALSE(all.endpoints.alternative(0));
}

TEST_CASE("only a large difference is worth a move") {
  CHECK(Endpoints::is_much_slower(100ms, 1ms));
  CHECK_FALSE(Endpoints::is_much_slower(10ms, 1ms));    // a busy machine
  CHECK_FALSE(Endpoints::is_much_slower(100ms, 50ms));  // two distant nodes
}

TEST_CASE("retries are at most a fifth of the requests, and ten a second") {
  RetryBudget budget;
  RetryBudget::Clock::time_point now{1h};
  const auto taken = [&] {
    int retries = 0;
    while (budget.take(now)) {
      ++retries;
    }
    return retries;
  };
  CHECK(taken() == 10);
  CHECK(taken() == 0);
  now += 500ms;
  CHECK(taken() == 5);
  for (int i = 0; i < 1'000; ++i) {
    budget.request();
  }
  CHECK(taken() >= 199);
  CHECK(taken() <= 1);
  now += 1h;  // a pause saves up no more than one second
  CHECK(taken() == 10);
}

TEST_CASE("a retry that cannot wait makes later ones wait longer, within a bound") {
  RetryBudget budget;
  RetryBudget::Clock::time_point now{1h};
  for (int i = 0; i < 1'000; ++i) {
    budget.charge(now);
  }
  now += 900ms;
  CHECK_FALSE(budget.take(now));
  now += 300ms;
  CHECK(budget.take(now));
}

}  // namespace
}  // namespace starling
