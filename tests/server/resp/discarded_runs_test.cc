// A script or an EXEC that runs again or is refused leaves no trace of the discarded run.
#include <string>

#include "tests/server/resp/guest.h"

namespace starling::test {
namespace {

constexpr const char* counting_library = R"(#!lua name=counting
    local calls, numbers, letters = 0
    redis.register_function('count', function(_, args)
      calls = calls + 1
      redis.log(redis.LOG_NOTICE, 'call', calls)
      for i = 1, args[1] or 0 do end
      return calls
    end)
    redis.register_function('spell', function()
      letters = letters or string.gmatch('abcdef', '.')
      local letter = letters()
      for i = 1, 1e5 do end
      return letter
    end)
    redis.register_function('generate', function()
      numbers = numbers or coroutine.wrap(function() for i = 1, 9 do coroutine.yield(i) end end)
      local number = numbers()
      for i = 1, 1e5 do end
      return number
    end))";

// A reply of 5,000 bytes is refused, and 1e5 steps of a script take long.
struct DiscardingServer : TestServer {
  static resp::Options small_replies() {
    resp::Options options;
    options.start_long = CommandThread::start;
    options.max_reply_bytes = 4000;
    return options;
  }
  DiscardingServer() : TestServer({}, small_replies()) {
    ask("SET key 1");
    REQUIRE(ask({"FUNCTION", "LOAD", counting_library}) == "'counting'");
    backend.us_per_look = 100;
  }

  std::string exec(std::initializer_list<Words> commands) {
    ask("MULTI");
    for (const Words& command : commands) {
      REQUIRE(ask(command) == "QUEUED");
    }
    return ask("EXEC");
  }
};

TEST_CASE_FIXTURE(DiscardingServer,
                  "a function that runs again changes its library and logs once") {
  CHECK(ask("FCALL count 0 1e5") == "1");
  CHECK(exec({words("FCALL count 0"), words("FCALL count 0 1e5")}) == "[2, 3]");
  CHECK(exec({words("CLIENT SETNAME x"), words("FCALL count 0")}) == "[OK, 4]");
  CHECK(backend.logged == Words{"call 1", "call 2", "call 3", "call 4"});
  for (const char* const number : {"1", "2", "3"}) {
    CHECK(ask("FCALL generate 0") == number);
  }
  for (const char* const letter : {"'a'", "'b'", "'c'"}) {
    CHECK(ask("FCALL spell 0") == letter);
  }
}

TEST_CASE_FIXTURE(DiscardingServer, "a function whose session ends leaves its library unchanged") {
  Guest client(*this);
  client.sends("FCALL count 0 1e12");
  server.resume();
  REQUIRE(client.session().runs_long_command());
  client.goes();
  CHECK(ask("FCALL count 0") == "1");
}

TEST_CASE_FIXTURE(DiscardingServer, "a script that runs again draws the same random numbers") {
  const std::string expected = ask({"EVAL", "math.randomseed(7) return math.random(1e9)", "0"});
  ask({"EVAL", "math.randomseed(7)", "0"});
  CHECK(ask({"EVAL", "local n = math.random(1e9) for i = 1, 1e5 do end return n", "0"}) ==
        expected);
}

TEST_CASE_FIXTURE(DiscardingServer, "a refused EXEC has no effect") {
  Guest subscriber(*this);
  subscriber.sends("SUBSCRIBE news").hears();
  REQUIRE(ask("FCALL count 0") == "1");
  const auto settings = [&] {
    return ask("CLIENT GETNAME") + ask("CONFIG GET slowlog-max-len") + ask("CLIENT GETREDIR");
  };
  const std::string before = settings();
  const Words too_large{"ECHO", std::string(5000, 'x')};
  for (const Words& command :
       {words("PUBLISH news x"), words("SELECT 1"), words("CLIENT SETNAME x"), words("HELLO 3"),
        words("CONFIG SET slowlog-max-len 7"), words("SUBSCRIBE other"),
        words("CLIENT TRACKING ON"), words("CLIENT KILL TYPE pubsub"),
        words("FUNCTION DELETE counting"),
        Words{"FUNCTION", "LOAD", "REPLACE", counting_library}}) {
    for (const char* const next : {"PING", "FCALL count 0", "FCALL count 0 1e5"}) {
      CAPTURE(request(command) + next);
      CHECK(exec({command, words(next), too_large}).starts_with("-ERR the reply would have"));
      CHECK(settings() == before);
      CHECK(ask("EXISTS key") == "1");
      CHECK(subscriber.hears().empty());
    }
  }
  CHECK_FALSE(subscriber.session().closing());
  CHECK(ask("FCALL count 0") == "2");
  CHECK(backend.logged == Words{"call 1", "call 2"});
}

TEST_CASE_FIXTURE(DiscardingServer, "one kill ends an EXEC during its dry run") {
  Guest client(*this);
  client.sends_at_once({"MULTI", "CLIENT SETNAME x", "FCALL count 0 1e12", "EXEC"});
  server.resume();
  CHECK(ask("SCRIPT KILL") == "OK");
  CHECK(client.hears().contains("-ERR Script killed by user"));
  CHECK(client.sends("CLIENT GETNAME").hears() == "nil");
}

}  // namespace
}  // namespace starling::test
