#include <string>
#include <utility>

#include "tests/server/resp/guest.h"

namespace starling::test {
namespace {

TEST_CASE("an existing element is taken at once") {
  TestServer redis;
  redis.ask("RPUSH l a b c d");
  redis.ask("ZADD z 1 x 2 y 3 z 4 w");
  CHECK(redis.ask("BLPOP none l 0") == "['l', 'a']");
  CHECK(redis.ask("BRPOP l 0") == "['l', 'd']");
  CHECK(redis.ask("BLMOVE l m LEFT RIGHT 0") == "'b'");
  CHECK(redis.ask("BRPOPLPUSH l m 0") == "'c'");
  CHECK(redis.ask("BLMPOP 0 2 l m LEFT COUNT 5") == "['m', ['c', 'b']]");
  CHECK(redis.ask("BZPOPMIN z 0") == "['z', 'x', '1']");
  CHECK(redis.ask("BZPOPMAX none z 0") == "['z', 'w', '4']");
  CHECK(redis.ask("BZMPOP 0 1 z MAX COUNT 2") == "['z', [['z', '3'], ['y', '2']]]");
  CHECK(redis.ask("SET s v") == "OK");
  CHECK(redis.ask("BLPOP none s 0") == wrong_type);
}

TEST_CASE("blocked clients are served in order, before the next command runs") {
  TestServer redis;
  Guest one(redis);
  Guest two(redis);
  CHECK(one.sends("BLPOP k l 0").hears().empty());
  CHECK(two.sends("BRPOP l 0").sends("PING").hears().empty());
  Guest three(redis);
  CHECK(three.sends("RPUSH l a b c").sends("LLEN l").hears() == "3 1");
  CHECK(one.hears() == "['l', 'a']");
  CHECK(two.hears() == "['l', 'c'] PONG");
}

TEST_CASE("one that waits is served by every command that brings an element") {
  TestServer redis;
  Guest one(redis);
  for (const char* line :
       {"LPUSH l x", "RENAME other l", "COPY other l", "LMOVE other l LEFT LEFT"}) {
    CAPTURE(line);
    redis.ask("DEL other");
    redis.ask("RPUSH other x");
    CHECK(one.sends("BLPOP l 0").hears().empty());
    (void)redis.ask(line);
    CHECK(one.hears() == "['l', 'x']");
  }
  CHECK(one.sends("BZPOPMIN l 0").hears().empty());
  CHECK(redis.ask("RPUSH l x") == "1");  // BZPOPMIN does not take from a list
  CHECK(one.hears().empty());
  CHECK(redis.ask("DEL l") == "1");
  CHECK(redis.ask("ZADD l 5 m") == "1");
  CHECK(one.hears() == "['l', 'm', '5']");
  CHECK(one.sends("BLMOVE l m LEFT LEFT 0").hears().empty());
  Guest two(redis);
  CHECK(two.sends("BLPOP m 0").hears().empty());
  CHECK(redis.ask("RPUSH l job") == "1");
  CHECK(one.hears() == "'job'");
  CHECK(two.hears() == "['m', 'job']");
}

// On a busy machine a wait may end before the listener has registered the client. The listener once
// registered it afterwards, and ran its pipeline from the start again.
TEST_CASE("a wait whose time is over at once does not run the commands before it again") {
  for (std::uint64_t us = 1000; us <= 10'000;
       us += 1000) {  // so that the wait ends at every possible point
    CAPTURE(us);
    TestServer redis;
    Guest one(redis);
    redis.backend.us_per_look = us;
    one.sends_at_once({"INCR n", "BLPOP l 0.01", "INCR n"});
    redis.backend.us_per_look = 0;
    std::string heard;
    for (int turn = 0; turn < 2; ++turn) {  // after a slow command the wait begins in the next tick
      redis.backend.pass_ms(20);
      const std::string more = one.hears();
      heard += (heard.empty() || more.empty() ? "" : " ") + more;
    }
    CHECK(heard == "1 nil 2");
    CHECK(redis.ask("GET n") == "'2'");
  }
}

TEST_CASE("waiting ends with its time, and when somebody ends it") {
  TestServer redis;
  Guest one(redis);
  CHECK(one.sends("BLPOP l 0.5").hears().empty());
  redis.backend.pass_ms(400);
  CHECK(one.hears().empty());
  redis.backend.pass_ms(200);
  CHECK(one.hears() == "nil");
  CHECK(one.sends("BLPOP l 0").hears().empty());
  CHECK(redis.ask("CLIENT UNBLOCK " + one.id()) == "1");
  CHECK(one.hears() == "nil");
  CHECK(redis.ask("CLIENT UNBLOCK " + one.id()) == "0");
  CHECK(one.sends("BLPOP l 0").hears().empty());
  CHECK(redis.ask("CLIENT UNBLOCK " + one.id() + " ERROR") == "1");
  CHECK(one.hears() == "-UNBLOCKED client unblocked via CLIENT UNBLOCK");
  for (const char* timeout : {"-1", "inf", "1e300"}) {
    CHECK(redis.ask(std::string("BLPOP l ") + timeout) == "-ERR timeout is negative");
  }
  CHECK(redis.ask("BLPOP l x") == "-ERR timeout is not a float or out of range");
}

TEST_CASE("a disconnected client gets no element") {
  TestServer redis;
  Guest one(redis);
  Guest two(redis);
  CHECK(one.sends("BLPOP l 0").hears().empty());
  CHECK(two.sends("BLPOP l 0").hears().empty());
  one.goes();
  CHECK(redis.ask("RPUSH l x") == "1");
  CHECK(two.hears() == "['l', 'x']");
  CHECK(redis.server.waiters().size() == 0);
}

TEST_CASE("within MULTI nobody waits") {
  TestServer redis;
  redis.ask("MULTI");
  for (const char* line :
       {"BLPOP l 0", "BLMOVE l m LEFT LEFT 0", "BZPOPMAX l 0", "RPUSH l a", "BRPOP l 0"}) {
    CHECK(redis.ask(line) == "QUEUED");
  }
  CHECK(redis.ask("EXEC") == "[nil, nil, nil, 1, ['l', 'a']]");
}

}  // namespace
}  // namespace starling::test
