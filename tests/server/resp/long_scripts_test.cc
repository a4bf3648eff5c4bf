// Scripts that take long run cooperatively (decision 0045).
#include <string>

#include "tests/server/resp/guest.h"

namespace starling::test {
namespace {

resp::Options with_turns() {
  resp::Options options;
  options.start_long = CommandThread::start;
  options.pace.turn_us = 1000;
  return options;
}

TEST_CASE("while a script takes long others read, and nobody writes") {
  TestServer redis({}, with_turns());
  redis.ask("SET k before");
  redis.backend.us_per_look = 100;
  Guest script(redis);
  Guest reader(redis);
  Guest writer(redis);
  script.session().received(request(
      {"EVAL", "redis.call('SET', 'k', 'after') for i = 1, 1e7 do end return 'done'", "0"}));
  REQUIRE(script.session().runs_long_command());
  redis.server.resume();  // its first turn
  CHECK(reader.sends("GET k").has_heard() == "'before'");
  CHECK(writer.sends("APPEND k !").has_heard().empty());
  CHECK(reader.sends("EVALSHA x 0").has_heard().empty());
  CHECK(script.hears() == "'done'");
  CHECK(writer.hears() == "6");
  CHECK(redis.ask("GET k") == "'after!'");
}

TEST_CASE("a long script on a single node makes the IDs that Redis makes") {
  TestServer redis({}, with_turns());
  redis.backend.us_per_look = 100;
  Guest script(redis);
  script.session().received(request(
      {"EVAL", "for i = 1, 1e7 do end return redis.call('XADD', 's', '*', 'f', 'v')", "0"}));
  REQUIRE(script.session().runs_long_command());
  CHECK(script.hears().ends_with("-0'"));
}

TEST_CASE("a long script does not starve behind other long commands") {
  TestServer redis({}, in_small_turns());
  redis.ask("SADD big 1 2 3 4 5 6 7 8 9");
  Guest before(redis);
  Guest script(redis);
  Guest after(redis);
  before.sends("SMEMBERS big");
  REQUIRE(before.session().runs_long_command());
  redis.backend.idle_ms(1);
  script.session().received(request(
      {"EVAL", "return #redis.call('SMEMBERS', 'big') + #redis.call('SMEMBERS', 'big')", "0"}));
  REQUIRE_FALSE(script.session().runs_long_command());  // it waits
  redis.backend.idle_ms(1);
  after.sends("SMEMBERS big");
  CHECK_FALSE(after.session().runs_long_command());
  CHECK(before.hears().starts_with("["));
  CHECK(script.hears() == "18");
  CHECK(after.hears().starts_with("["));
}

TEST_CASE("a long read does not begin between the start of a long script and its first turn") {
  TestServer redis({}, in_small_turns());
  redis.ask("RPUSH list a b c d e f g h i");
  Guest script(redis);
  Guest reader(redis);
  script.session().received(request({"EVAL",
                                     "redis.call('LRANGE', 'list', 0, -1) "
                                     "return redis.call('LSET', 'list', -1, 'new')",
                                     "0"}));
  REQUIRE(script.session().runs_long_command());
  reader.sends("LRANGE list 0 -1");
  CHECK_FALSE(reader.session().runs_long_command());
  CHECK(script.hears() == "OK");
  CHECK(reader.hears().ends_with("'h', 'new']"));
}

TEST_CASE("a script within MULTI may take long, too") {
  TestServer redis({}, with_turns());
  redis.backend.us_per_look = 100;
  redis.ask("MULTI");
  redis.ask("SET k 1");
  redis.ask({"EVAL", "for i = 1, 1e7 do end return redis.call('INCR', 'k')", "0"});
  CHECK(redis.ask("EXEC") == "[OK, 2]");
  CHECK(redis.ask("INCR k") == "3");
}

TEST_CASE("an EXEC whose script takes long has each of its other effects once") {
  for (const std::string first : {"PING", "CLIENT GETNAME"}) {  // the second one cannot run twice
    CAPTURE(first);
    TestServer redis({}, with_turns());
    Guest subscriber(redis);
    subscriber.sends("SUBSCRIBE news").hears();
    redis.backend.us_per_look = 100;
    redis.ask("MULTI");
    redis.ask(first);
    redis.ask(first == "PING" ? "ECHO OK" : "CLIENT SETNAME later");
    for (const char* const line : {"SET k v", "INCR k", "PUBLISH news x", "SELECT 1"}) {
      redis.ask(line);
    }
    redis.ask({"EVAL", "for i = 1, 1e7 do end", "0"});
    CHECK(redis.ask("EXEC").starts_with(first == "PING" ? "[PONG" : "[nil"));
    CHECK(subscriber.hears() == "['message', 'news', 'x']");
    CHECK(redis.ask("GET k") == "nil");
    CHECK(Guest(redis).sends("GET k").hears() == "'v'");
    CHECK(redis.ask("INFO commandstats").contains("cmdstat_set:calls=1,"));
    CHECK(redis.ask("INFO errorstats").contains("errorstat_ERR:count=1\r"));
  }
}

TEST_CASE("a busy script can be killed if it has written nothing") {
  TestServer redis({}, with_turns());
  redis.backend.us_per_look = 100;
  redis.server.scripts().busy_after_ms = 10;
  Guest script(redis);
  Guest other(redis);
  script.session().received(request({"EVAL", "while true do end", "0"}));
  REQUIRE(script.session().runs_long_command());
  redis.server.resume();  // its first turn
  redis.backend.idle_ms(20);
  CHECK(other.sends("GET k").has_heard() ==
        "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.");
  CHECK(other.sends_at_once({"MULTI", "EXEC", "DISCARD"}).has_heard() ==
        "OK -EXECABORT Transaction discarded because of: BUSY Redis is busy running a script. You "
        "can only call SCRIPT KILL or SHUTDOWN NOSAVE. -ERR DISCARD without MULTI");
  CHECK(other.sends("SCRIPT KILL").has_heard() == "OK");
  CHECK(script.hears().starts_with("-ERR Script killed by user with SCRIPT KILL... script: "));
  CHECK(other.sends("SCRIPT KILL").has_heard() == "-NOTBUSY No scripts in execution right now.");

  script.session().received(request({"EVAL", "redis.call('SET', 'k', 1) while true do end", "0"}));
  redis.server.resume();
  CHECK(other.sends("SCRIPT KILL").has_heard().starts_with("-UNKILLABLE "));
  script.goes();
  CHECK(redis.ask("GET k") == "nil");
}

}  // namespace
}  // namespace starling::test
