// Commands of Redis in requests of the native protocol.
#include "server/resp/session/native_commands.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

// Runs a command in a transaction of its own; the text of an error begins with its code.
std::string run(TestServer& redis, const Words& command,
                wire::CommandCode code = wire::CommandCode::redis) {
  resp::NativeCommands commands(redis.server);
  std::string said;
  const auto outcome = redis.backend.replica().run(
      [&](replica::Transaction& transaction) {
        wire::Command native;
        native.code = code;
        native.args.assign(command.begin(), command.end());
        const wire::Result result = commands.run(transaction, native);
        if (const auto* error = std::get_if<wire::Error>(&result)) {
          said = std::to_string(static_cast<int>(error->code)) + " " + error->message;
        } else {
          said = std::get<std::string>(result);
        }
      },
      {.writes = true}, redis.backend.now());
  REQUIRE_FALSE(outcome.refusal);
  return said;
}

TEST_CASE("a native request runs commands of Redis on its keys") {
  TestServer redis;
  CHECK(run(redis, {"ZADD", "z", "1.5", "a", "2", "b"}) == ":2\r\n");
  CHECK(run(redis, {"zrange", "z", "0", "-1"}, wire::CommandCode::redis_read) ==
        "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  CHECK(redis.ask("ZCARD z") == "2");
  CHECK(run(redis, {"OBJECT", "ENCODING", "z"}) == "$8\r\nlistpack\r\n");
  CHECK(redis.ask("INFO stats").contains("total_connections_received:1"));
}

TEST_CASE("an error refuses the request; commands that concern a connection are none of these") {
  TestServer redis;
  CHECK(redis.ask("SET text x") == "OK");
  CHECK(run(redis, {"INCR", "text"}).starts_with("3 ERR value is not an integer"));
  CHECK(run(redis, {"LPUSH", "text", "e"}).starts_with("2 WRONGTYPE"));
  CHECK(run(redis, {"NOSUCH", "k"}) == "1 there is no such command of Redis");
  CHECK(run(redis, {}) == "1 there is no such command of Redis");
  CHECK(run(redis, {"GET"}) == "1 GET has a wrong number of arguments");
  CHECK(run(redis, {"SET", "k", "v"}, wire::CommandCode::redis_read) ==
        "1 SET writes; send it with the code for writes");
  CHECK(run(redis, {"SET", std::string(100'000, 'k'), "v"}).contains("a key has more than"));
  for (const Words& command :
       {Words{"MULTI"}, Words{"PING"}, Words{"SUBSCRIBE", "c"}, Words{"FLUSHALL"},
        Words{"SHUTDOWN"}, Words{"EVAL", "return 1", "1", "k"}, Words{"WATCH", "k"},
        Words{"SCAN", "0"}, Words{"MONITOR"}, Words{"CLIENT", "KILL", "x:1"}}) {
    CAPTURE(command.front());
    CHECK(run(redis, command).starts_with("1 "));
  }
}

TEST_CASE("XREAD with BLOCK is refused, because it would not wait") {
  TestServer redis;
  CHECK(run(redis, {"XREAD", "block", "0", "STREAMS", "s", "$"}).contains("cannot wait here"));
  CHECK(run(redis, {"XREAD", "STREAMS", "block", "0"}) == "*-1\r\n");
}

TEST_CASE("a native command waits only for long commands on its own keys") {
  TestServer redis;
  const resp::NativeCommands commands(redis.server);
  const auto runs = [&](std::vector<std::string> words) {
    return commands.keys_are_unlocked({wire::CommandCode::redis, 0, "", std::move(words), 0});
  };
  const std::vector<std::string> keys{"big"};
  redis.backend.replica().locks().lock(keys, replica::KeyLocks::Use::read);
  CHECK(runs({"LPUSH", "l", "big"}));
  CHECK(runs({"SCARD", "big"}));
  CHECK_FALSE(runs({"SMOVE", "other", "big", "e"}));
  CHECK(runs({"SMOVE"}));  // to be refused
}

}  // namespace
}  // namespace starling::test
