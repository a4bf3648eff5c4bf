// The order in which waiting clients get elements, as in Redis.
#include <algorithm>
#include <deque>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

#include "tests/server/resp/guest.h"

namespace starling::test {
namespace {

// Writes without the RESP listener, like a peer or a native client.
void write_elsewhere(TestServer& redis, std::string_view line) {
  resp::Server elsewhere(redis.backend, {});
  resp::Session session(elsewhere, "elsewhere", "server");
  session.received(request(words(line)));
  REQUIRE_FALSE(session.output().empty());
  redis.backend.end_tick();
}

std::deque<Guest> guests(TestServer& redis, int count, std::string_view line) {
  std::deque<Guest> all;
  for (int i = 0; i < count; ++i) {
    all.emplace_back(redis).sends(line);
  }
  return all;
}

// Each run of a command looks at the clock.
std::uint64_t looks_at_the_clock(TestServer& redis, const std::function<void()>& work) {
  const std::uint64_t before_us = redis.backend.time.monotonic_us;
  redis.backend.us_per_look = 1;
  work();
  redis.backend.us_per_look = 0;
  return redis.backend.time.monotonic_us - before_us;
}

TEST_SUITE("resp: clients that wait") {
  TEST_CASE("elements that arrive during a pause go to blocked clients in order at its end") {
    TestServer redis;
    Guest one(redis);
    Guest two(redis);
    CHECK(one.sends("BLPOP q 0").hears().empty());
    CHECK(two.sends("BZPOPMIN z 0").hears().empty());
    Guest three(redis);
    CHECK(three.sends("BLPOP q 0").hears().empty());
    redis.ask("CLIENT PAUSE 1000 WRITE");
    write_elsewhere(redis, "RPUSH q a b c");
    write_elsewhere(redis, "ZADD z 1 m");
    CHECK(one.hears().empty());
    CHECK(two.hears().empty());
    redis.backend.pass_ms(1100);
    CHECK(one.hears() == "['q', 'a']");
    CHECK(two.hears() == "['z', 'm', '1']");
    CHECK(three.hears() == "['q', 'b']");
    CHECK(redis.ask("LLEN q") == "1");
  }

  TEST_CASE("waiting ends with its time in a pause, too") {
    TestServer redis;
    Guest one(redis);
    CHECK(one.sends("BLPOP q 0.5").hears().empty());
    redis.ask("CLIENT PAUSE 10000 WRITE");
    redis.backend.pass_ms(600);
    CHECK(one.hears() == "nil");
  }

  TEST_CASE("a blocked client with a locked key keeps its place, and the next one is served") {
    TestServer redis({}, in_small_turns());
    Guest one(redis);
    Guest two(redis);
    CHECK(one.sends("BLPOP high low 0").hears().empty());
    CHECK(two.sends("BLPOP low 0").hears().empty());
    Words push{"RPUSH", "high"};
    for (int i = 0; i < 1000; ++i) {
      push.push_back("job" + std::to_string(i));
    }
    redis.session.received(request(push));
    REQUIRE(redis.session.runs_long_command());
    Guest three(redis);
    CHECK(three.sends("RPUSH low job").hears() == "1");
    REQUIRE(redis.session.runs_long_command());
    CHECK(two.hears() == "['low', 'job']");
    while (redis.session.runs_long_command()) {
      CHECK(one.has_heard().empty());
      redis.backend.end_tick();
      redis.server.resume();
    }
    CHECK(one.hears() == "['high', 'job0']");
  }

  TEST_CASE("a command behind a blocking pop waits until other blocked clients are served") {
    TestServer redis;
    Guest one(redis);
    Guest two(redis);
    CHECK(one.sends_at_once({"BLPOP q 0", "LPOP q"}).hears().empty());
    CHECK(two.sends("BLPOP q 0").hears().empty());
    CHECK(redis.ask("RPUSH q a b") == "2");
    CHECK(one.hears() == "['q', 'a'] nil");
    CHECK(two.hears() == "['q', 'b']");
  }

  TEST_CASE(
      "of several keys that get something at once it takes from the one that was written first") {
    TestServer redis;
    Guest one(redis);
    CHECK(one.sends("BLPOP high low 0").hears().empty());
    for (const char* line : {"MULTI", "RPUSH low l", "RPUSH high h", "EXEC"}) {
      (void)redis.ask(line);
    }
    CHECK(one.hears() == "['low', 'l']");
  }

  TEST_CASE("a client that goes while something else holds it up is given nothing") {
    for (const char* waits : {"BLPOP q 0", "BZPOPMAX q 0", "WAIT 1 0", "WAITAOF 0 1 0"}) {
      CAPTURE(waits);
      TestServer redis;
      Guest one(redis);
      redis.ask("CLIENT PAUSE 100");
      one.sends_at_once({"PING", waits, "INCR n"});
      CHECK_FALSE(one.session().hang_up());  // the earlier command is still answered
      redis.backend.pass_ms(200);
      CHECK(one.hears() == "PONG");
      CHECK(one.session().closing());
      CHECK(redis.server.waiters().size() == 0);
      CHECK(redis.ask("EXISTS n") == "0");
    }
  }

  TEST_CASE("BLPOP and WAIT end at once when their client hangs up") {
    for (const char* waits : {"BLPOP q 0", "WAIT 1 0"}) {
      CAPTURE(waits);
      TestServer redis;
      Guest one(redis);
      one.sends(waits);
      CHECK(one.session().hang_up());
    }
  }

  TEST_CASE("a client in WAIT causes no extra ticks") {
    TestServer redis;
    Guest one(redis);
    one.sends_at_once({"SET k v", "WAIT 1 0"});
    redis.backend.end_tick();
    const auto wanted = redis.backend.ticks_wanted;
    for (int tick = 0; tick < 10; ++tick) {
      redis.backend.end_tick();
      redis.server.resume();
    }
    CHECK(redis.backend.ticks_wanted == wanted);
  }

  TEST_CASE("a crowd that has waited long for other nodes does not run again in each tick") {
    TestServer redis;
    auto crowd = guests(redis, 640, "WAIT 1 1000");
    redis.backend.idle_ms(200);
    redis.server.resume();
    redis.server.resume();
    CHECK(looks_at_the_clock(redis, [&] { redis.server.resume(); }) < 10);
    redis.backend.idle_ms(795);
    redis.server.resume();
    CHECK(crowd.front().has_heard().empty());
    redis.backend.idle_ms(10);
    redis.server.resume();
    CHECK(std::ranges::all_of(crowd, [](Guest& one) { return one.has_heard() == "0"; }));
  }

  TEST_CASE("a consumer that may block passes over delivered entries in several ticks") {
    TestServer redis;
    for (int i = 1; i <= 20'000; ++i) {
      redis.ask("XADD s " + std::to_string(i) + "-0 f v");
    }
    redis.ask("XGROUP CREATE s g $");
    redis.ask("XADD s 20001-0 f v");
    redis.backend.restart();
    Guest one(redis);
    one.sends("XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
    int ticks = 0;
    for (; one.session().output().empty() && ticks < 100; ++ticks) {
      redis.backend.end_tick();
      redis.server.resume();
    }
    CHECK(ticks == 4);
    CHECK(one.has_heard() == "[['s', [['20001-0', ['f', 'v']]]]]");
  }

  TEST_CASE("an entry is offered to the consumers of each group until one of them finds nothing") {
    TestServer redis;
    redis.ask("XGROUP CREATE s g $ MKSTREAM");
    redis.ask("XGROUP CREATE s h $");
    auto crowd = guests(redis, 500, "XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS s >");
    auto others = guests(redis, 2, "XREADGROUP GROUP h c BLOCK 0 STREAMS s >");
    for (const char* line : {"MULTI", "XADD s 1-0 f v", "XADD s 2-0 f v"}) {
      redis.ask(line);
    }
    CHECK(looks_at_the_clock(redis, [&] { redis.ask("EXEC"); }) < 100);
    CHECK(crowd[0].hears() == "[['s', [['1-0', ['f', 'v']]]]]");
    CHECK(crowd[1].hears() == "[['s', [['2-0', ['f', 'v']]]]]");
    CHECK(crowd[2].hears().empty());
    CHECK(others[0].hears() == "[['s', [['1-0', ['f', 'v']], ['2-0', ['f', 'v']]]]]");
    CHECK(others[1].hears().empty());
  }
}

}  // namespace
}  // namespace starling::test
