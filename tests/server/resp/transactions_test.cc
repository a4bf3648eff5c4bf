// MULTI, EXEC and WATCH.
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

// Sends a command from another client of the same server.
void by_another(TestServer& redis, std::string_view line) {
  resp::Session other(redis.server, "another", "server");
  other.received(request(words(line)));
  redis.backend.end_tick();
  (void)redis.server.take_sessions_to_flush();
}

TEST_CASE("EXEC answers every command, and one that fails leaves the others") {
  TestServer redis;
  CHECK(redis.ask("MULTI") == "OK");
  CHECK(redis.ask("SET k text") == "QUEUED");
  CHECK(redis.ask("INCR k") == "QUEUED");
  CHECK(redis.ask("SADD s a") == "QUEUED");
  CHECK(redis.ask("EXEC") == "[OK, -ERR value is not an integer or out of range, 1]");
  CHECK(redis.ask("GET k") == "'text'");
}

TEST_CASE("nothing runs of a transaction in which a command was wrong") {
  TestServer redis;
  redis.ask("MULTI");
  redis.ask("SET k v");
  CHECK(redis.ask("NOPE") == "-ERR unknown command 'NOPE', with args beginning with: ");
  CHECK(redis.ask("EXEC") == "-EXECABORT Transaction discarded because of previous errors.");
  CHECK(redis.ask("EXISTS k") == "0");
  CHECK(redis.ask("EXEC") == "-ERR EXEC without MULTI");
  redis.ask("MULTI");
  CHECK(
      redis.ask("EXEC x") ==
      "-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command");
  CHECK(redis.ask("DISCARD") == "-ERR DISCARD without MULTI");
}

TEST_CASE("WATCH stops EXEC after a write of somebody else, or an expiry") {
  TestServer redis;
  redis.ask("SET k 1 PX 1000");
  redis.ask("WATCH k");
  by_another(redis, "INCR k");
  redis.ask("MULTI");
  redis.ask("SET k mine");
  CHECK(redis.ask("EXEC") == "nil");
  CHECK(redis.ask("GET k") == "'2'");
  redis.ask("WATCH k");
  redis.backend.idle_ms(1000);
  redis.ask("MULTI");
  redis.ask("SET k mine");
  CHECK(redis.ask("EXEC") == "nil");
}

TEST_CASE("WATCH lets EXEC through after the delete of a key that had expired before") {
  TestServer redis;
  redis.ask("SET k 1 PX 1000");
  redis.backend.idle_ms(1000);
  redis.ask("WATCH k");
  by_another(redis, "DEL k");
  redis.backend.pass_ms(100);
  redis.ask("MULTI");
  redis.ask("SET k mine");
  CHECK(redis.ask("EXEC") == "[OK]");
}

TEST_CASE("WATCH lets EXEC through after UNWATCH, and after writes to other keys") {
  TestServer redis;
  redis.ask("WATCH k");
  by_another(redis, "SET other v");
  redis.ask("MULTI");
  redis.ask("GET other");
  CHECK(redis.ask("EXEC") == "['v']");
  redis.ask("WATCH k");
  by_another(redis, "SET k v");
  redis.ask("UNWATCH");
  redis.ask("MULTI");
  redis.ask("GET k");
  CHECK(redis.ask("EXEC") == "['v']");
}

TEST_CASE("FLUSHALL and FLUSHDB stop EXEC only where the watched key existed") {
  for (const char* flush : {"FLUSHALL", "FLUSHDB"}) {
    CAPTURE(flush);
    TestServer redis;
    redis.ask("SET other v");
    redis.ask("WATCH absent");
    by_another(redis, flush);
    redis.ask("MULTI");
    redis.ask("SET absent v");
    CHECK(redis.ask("EXEC") == "[OK]");
    redis.ask("WATCH absent");  // the key exists now
    by_another(redis, flush);
    redis.ask("MULTI");
    redis.ask("SET absent w");
    CHECK(redis.ask("EXEC") == "nil");
  }
}

// Found by the differential test: such an add writes an entry for other nodes, but changes nothing
// for a reader.
TEST_CASE("an add of what is there already does not count for WATCH") {
  TestServer redis;
  redis.ask("SADD s a");
  redis.ask("ZADD z 1 a");
  redis.ask("WATCH s z");
  by_another(redis, "SADD s a");
  by_another(redis, "ZADD z 1 a");
  redis.ask("MULTI");
  CHECK(redis.ask("PING") == "QUEUED");
  CHECK(redis.ask("EXEC") == "[PONG]");
  redis.ask("WATCH s z");
  by_another(redis, "ZADD z 2 a");
  redis.ask("MULTI");
  CHECK(redis.ask("EXEC") == "nil");
}

TEST_CASE("FLUSHDB in a transaction hides a sorted set whose order is in memory") {
  TestServer redis;
  for (int i = 0; i < 100; ++i) {
    CHECK(redis.ask({"ZADD", "z", std::to_string(i), "m" + std::to_string(i)}) == "1");
  }
  CHECK(redis.ask("ZRANGE z 0 0") == "['m0']");
  CHECK(redis.ask("MULTI") == "OK");
  for (const char* command : {"FLUSHDB", "ZADD z 1 new", "ZRANGE z 0 -1", "ZRANK z new"}) {
    CHECK(redis.ask(command) == "QUEUED");
  }
  CHECK(redis.ask("EXEC") == "[OK, 1, ['new'], 0]");
  CHECK(redis.ask("ZRANGE z 0 -1") == "['new']");
}

TEST_CASE("a script that runs behind SCRIPT FLUSH in one transaction is known afterwards") {
  TestServer redis;
  const std::string sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  CHECK(redis.ask({"EVAL", "return 1", "0"}) == "1");
  CHECK(redis.ask({"EVAL", "return 1", "0"}) == "1");
  CHECK(redis.ask("MULTI") == "OK");
  CHECK(redis.ask("SCRIPT FLUSH") == "QUEUED");
  CHECK(redis.ask({"EVAL", "return 1", "0"}) == "QUEUED");
  CHECK(redis.ask("EXEC") == "[OK, 1]");
  CHECK(redis.ask({"EVALSHA", sha, "0"}) == "1");
}

TEST_CASE("a push that outgrows the entry of its transaction says so") {
  TestServer redis;
  std::string push = "RPUSH " + std::string(60'000, 'k');
  for (int i = 0; i < 1250; ++i) {
    push += " e";
  }
  CHECK(redis.ask("MULTI") == "OK");
  CHECK(redis.ask(push) == "QUEUED");
  CHECK(redis.ask("EXEC").contains("an entry of more than 64 MiB"));
  CHECK(redis.ask("DBSIZE") == "0");
}

TEST_CASE("a script that writes or publishes without end stops at the size of an entry") {
  TestServer redis;
  const std::string limit =
      "-ERR the script would write or publish more than 64 MiB at once; split it";
  for (const std::string command : {"'SET', KEYS[1] .. i", "'PUBLISH', KEYS[1]"}) {
    CAPTURE(command);
    CHECK(
        redis.ask({"EVAL",
                   "local s = ('x'):rep(8e6) for i = 1, 1000 do redis.call(" + command + ", s) end",
                   "1", "k"}) == limit);
  }
  CHECK(redis.ask("EXISTS k") == "0");
}

}  // namespace
}  // namespace starling::test
