// CLIENT TRACKING: clients that keep values hear when they change.
#include <string>

#include "tests/server/resp/guest.h"

namespace starling::test {
namespace {

// Ends the tick as the listener does.
std::string hears(TestServer& redis, Guest& guest) {
  std::string text = guest.hears();
  (void)redis.server.take_sessions_to_flush();
  const std::string more = guest.has_heard();
  return text + (text.empty() || more.empty() ? "" : " ") + more;
}

TEST_CASE("a client hears once that a key has changed which it has read") {
  TestServer redis;
  Guest reader(redis);
  Guest writer(redis);
  reader.sends("HELLO 3").sends("CLIENT TRACKING ON");
  (void)reader.hears();
  reader.sends("GET k").sends("HGETALL h");
  CHECK(hears(redis, reader) == "nil {}");
  writer.sends("SET other 1").sends("SET k 1").sends("SET k 2").sends("HSET h f v");
  CHECK(hears(redis, writer) == "OK OK OK 1");
  CHECK(hears(redis, reader) == ">'invalidate', ['k']> >'invalidate', ['h']>");
  writer.sends("SET k 3");
  CHECK(hears(redis, reader).empty());
  reader.sends("GET k");
  writer.sends("DEL k");
  CHECK(hears(redis, reader) == "'3' >'invalidate', ['k']>");
  CHECK(redis.ask("INFO stats").contains("tracking_total_keys:0\r\n"));
}

TEST_CASE("a client hears of its own change after the reply, unless it asked for NOLOOP") {
  TestServer redis;
  redis.speak_resp3();
  CHECK(redis.ask("CLIENT TRACKING ON") == "OK");
  CHECK(redis.ask("GET k") == "nil");
  const std::string set = redis.raw({"SET", "k", "1"});
  CHECK(set == "+OK\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n");
  CHECK(redis.ask("CLIENT TRACKING ON NOLOOP") == "OK");
  CHECK(redis.ask("GET k") == "'1'");
  CHECK(redis.ask("SET k 2") == "OK");
  CHECK(redis.ask("GET k") == "'2'");
  Guest writer(redis);
  writer.sends("SET k 3");
  (void)writer.hears();
  CHECK(redis.raw({"PING"}) == ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n+PONG\r\n");
}

TEST_CASE("with NOLOOP a key that a transaction has written and then read stays tracked") {
  TestServer redis;
  redis.speak_resp3();
  CHECK(redis.ask("CLIENT TRACKING ON NOLOOP") == "OK");
  for (const char* line : {"MULTI", "SET k 1", "GET k", "EXEC"}) {
    (void)redis.ask(line);
  }
  CHECK(redis.raw({"PING"}) == "+PONG\r\n");
  Guest writer(redis);
  (void)writer.sends("SET k 2").hears();
  CHECK(redis.raw({"PING"}) == ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n+PONG\r\n");
}

TEST_CASE("OPTIN and OPTOUT choose the next command, or the next transaction") {
  TestServer redis;
  Guest reader(redis);
  Guest writer(redis);
  reader.sends("HELLO 3").sends("CLIENT TRACKING ON OPTIN").sends("GET a");
  reader.sends("CLIENT CACHING YES").sends("GET b").sends("GET c");
  reader.sends("CLIENT CACHING YES").sends("MULTI").sends("GET d").sends("GET e").sends("EXEC");
  (void)hears(redis, reader);
  writer.sends("MSET a 1 b 1 c 1 d 1 e 1");
  (void)writer.hears();
  CHECK(hears(redis, reader) ==
        ">'invalidate', ['b']> >'invalidate', ['d']> >'invalidate', ['e']>");
  reader.sends("CLIENT TRACKING OFF").sends("CLIENT TRACKING ON OPTOUT").sends("GET a");
  reader.sends("CLIENT CACHING NO").sends("GET b");
  (void)hears(redis, reader);
  writer.sends("MSET a 2 b 2");
  (void)writer.hears();
  CHECK(hears(redis, reader) == ">'invalidate', ['a']>");
}

TEST_CASE("a client that turns to BCAST hears once of a key that it had read before") {
  TestServer redis;
  Guest reader(redis);
  Guest writer(redis);
  writer.sends("CLIENT TRACKING ON");  // so the table of keys stays
  reader.sends("HELLO 3").sends("CLIENT TRACKING ON").sends("GET k");
  reader.sends("CLIENT TRACKING OFF").sends("CLIENT TRACKING ON BCAST");
  (void)hears(redis, reader);
  writer.sends("SET k 1");
  CHECK(hears(redis, reader) == ">'invalidate', ['k']>");
}

TEST_CASE("BCAST lists all changed keys with a prefix at the end of the tick") {
  TestServer redis;
  Guest reader(redis);
  Guest writer(redis);
  reader.sends("HELLO 3").sends("CLIENT TRACKING ON BCAST PREFIX user: PREFIX cart: NOLOOP");
  (void)hears(redis, reader);
  writer.sends("MSET user:2 1 user:1 1 other 1 cart:1 1").sends("SET user:1 2");
  reader.sends("SET user:3 1");
  CHECK(hears(redis, reader) ==
        "OK >'invalidate', ['cart:1']> >'invalidate', ['user:1', 'user:2']>");
  reader.sends("CLIENT TRACKINGINFO");
  CHECK(hears(redis, reader) ==
        "{'flags': <'on', 'bcast', 'noloop'>, 'redirect': 0, 'prefixes': ['cart:', 'user:']}");
  writer.sends("FLUSHALL");
  CHECK(hears(redis, reader) == ">'invalidate', nil>");
}

TEST_CASE("messages go to another connection, in RESP2 as published ones") {
  TestServer redis;
  Guest ears(redis);
  Guest reader(redis);
  ears.sends("SUBSCRIBE __redis__:invalidate");
  reader.sends("CLIENT TRACKING ON REDIRECT " + ears.id()).sends("GET k").sends("CLIENT GETREDIR");
  (void)ears.hears();
  CHECK(hears(redis, reader) == "OK nil " + ears.id());
  CHECK(redis.ask("SET k 1") == "OK");
  CHECK(hears(redis, ears) == "['message', '__redis__:invalidate', ['k']]");
  reader.sends("GET k");
  ears.goes();
  CHECK(redis.ask("SET k 2") == "OK");
  reader.sends("CLIENT TRACKINGINFO");
  CHECK(hears(redis, reader).contains("'broken_redirect'"));
}

TEST_CASE("the keys of a script's commands are tracked, and those of an expired key") {
  TestServer redis;
  Guest reader(redis);
  reader.sends("HELLO 3").sends("CLIENT TRACKING ON");
  (void)hears(redis, reader);
  CHECK(redis.ask("SET brief 1 PX 100") == "OK");
  reader.sends_at_once({"GET brief", "EVAL return(redis.call('GET',KEYS[1])) 1 k"});
  CHECK(hears(redis, reader) == "'1' nil");
  CHECK(redis.ask("SET k 1") == "OK");
  CHECK(hears(redis, reader) == ">'invalidate', ['k']>");
  for (int i = 0; i < 20; ++i) {
    redis.backend.pass_ms(100);
  }
  CHECK(hears(redis, reader) == ">'invalidate', ['brief']>");
}

TEST_CASE("tracking refuses what does not fit together") {
  TestServer redis;
  CHECK(redis.ask("CLIENT TRACKING ON PREFIX a").contains("requires BCAST"));
  CHECK(redis.ask("CLIENT TRACKING ON BCAST OPTIN").contains("not compatible with BCAST"));
  CHECK(redis.ask("CLIENT TRACKING ON OPTOUT OPTIN").contains("both OPTIN mode and OPTOUT"));
  CHECK(redis.ask("CLIENT TRACKING ON BCAST PREFIX ab PREFIX a").contains("must not overlap"));
  CHECK(redis.ask("CLIENT TRACKING ON REDIRECT 77").contains("does not exist"));
  CHECK(redis.ask("CLIENT CACHING YES").contains("only when the client is in tracking mode"));
  CHECK(redis.ask("CLIENT TRACKING MAYBE") == "-ERR syntax error");
  CHECK(redis.ask("CLIENT TRACKING ON BCAST PREFIX " + std::string(5000, 'a')).contains("limit"));
  CHECK(redis.ask("CLIENT TRACKING ON") == "OK");
  CHECK(redis.ask("CLIENT TRACKING ON BCAST").contains("can't switch BCAST"));
  CHECK(redis.ask("RESET") == "RESET");
  CHECK(redis.ask("CLIENT GETREDIR") == "-1");
}

TEST_CASE("the table of read keys is bounded, and a key that leaves it counts as changed") {
  TestServer redis;
  redis.speak_resp3();
  CHECK(redis.ask("CONFIG SET tracking-table-max-keys 2") == "OK");
  CHECK(redis.ask("CLIENT TRACKING ON") == "OK");
  CHECK(redis.ask("GET a") == "nil");
  CHECK(redis.ask("GET b") == "nil");
  CHECK(redis.raw({"GET", "c"}).starts_with("_\r\n>2\r\n$10\r\ninvalidate\r\n"));
  CHECK(redis.ask("INFO stats").contains("tracking_total_keys:2\r\n"));
}

}  // namespace
}  // namespace starling::test
