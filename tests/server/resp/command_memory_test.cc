// The working memory of commands. tests/e2e/command_memory_scenarios.py measures a real process.
#include <string>

#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

replica::Config with_command_memory(std::size_t bytes) {
  replica::Config config = usual_config();
  config.command_memory_bytes = bytes;
  return config;
}

// 40 elements of 50 KB in each of l, s, z, h and x.
void fill_large_elements(TestServer& redis) {
  for (int i = 10; i < 50; ++i) {
    const std::string element = std::to_string(i) + std::string(50'000, 'e');
    redis.ask({"RPUSH", "l", element});
    redis.ask({"SADD", "s", element});
    redis.ask({"ZADD", "z", "1", element});
    redis.ask({"HSET", "h", std::to_string(i), element});
    redis.ask({"XADD", "x", "*", "f", element});
  }
  redis.ask("XGROUP CREATE x g 0");
}

void check_refused_whole(TestServer& redis, const std::string& line, std::string_view limit) {
  CAPTURE(line);
  const VersionVector before = redis.backend.replica().applied();
  CHECK(redis.ask(line).contains(limit));
  CHECK(redis.backend.replica().applied() == before);
}

TEST_CASE("a command that needs too much memory names the limit and writes nothing") {
  TestServer redis(with_command_memory(1 << 20));
  fill_large_elements(redis);
  for (const char* line :
       {"RENAME l s", "COPY h l REPLACE", "MOVE x 1", "SORT l ALPHA STORE s", "SUNIONSTORE l s",
        "ZUNIONSTORE l 2 s z", "LPOP l 40", "SPOP s 39", "ZPOPMIN z 39", "ZREMRANGEBYRANK z 1 -1",
        "XREADGROUP GROUP g c STREAMS x >", "DUMP h"}) {
    check_refused_whole(redis, line, "more than 1 MiB of memory (--command-memory)");
  }
  CHECK(redis.ask("LTRIM l 1 1") == "OK");
  CHECK(redis.ask("LINDEX l -1").starts_with("'11e"));
  CHECK(redis.ask("DEL l s z h x") == "5");
}

TEST_CASE("the pending entries of a stream count for its copy") {
  TestServer redis(with_command_memory(1 << 20), in_small_turns());
  redis.ask("XGROUP CREATE x g 0 MKSTREAM");
  for (int i = 0; i < 40; ++i) {
    redis.ask("XADD x * f v");
    redis.ask({"XREADGROUP", "GROUP", "g", std::string(50'000, 'c'), "STREAMS", "x", ">"});
  }
  for (const char* line : {"COPY x y", "RENAME x y"}) {
    check_refused_whole(redis, line, "--command-memory");
  }
}

TEST_CASE("the copies of one command do not count against the next one of a script") {
  TestServer redis(with_command_memory(3 << 20));
  fill_large_elements(redis);
  CHECK(redis.ask({"EVAL", "for i = 1, 5 do redis.call('SINTERCARD', 1, 's') end return 1", "0"}) ==
        "1");
}

TEST_CASE("a long command whose reply is too large removes nothing") {
  resp::Options options = in_small_turns();
  options.max_reply_bytes = 1 << 20;
  TestServer redis({}, options);
  fill_large_elements(redis);
  std::string fields;
  for (int i = 10; i < 40; ++i) {
    fields += " " + std::to_string(i);
  }
  for (const std::string& line :
       Words{"LPOP l 39", "LMPOP 1 l RIGHT COUNT 39", "SPOP s 39", "ZPOPMAX z 39",
             "ZMPOP 1 z MIN COUNT 39", "XREADGROUP GROUP g c STREAMS x >",
             "HGETDEL h FIELDS 30" + fields, "HGETEX h EX 100 FIELDS 30" + fields}) {
    check_refused_whole(redis, line, "the reply would have more than");
  }
}

TEST_CASE("a cold collection of few large values, or of large names, is not loaded whole") {
  TestServer redis;
  for (int i = 0; i < 12; ++i) {
    const std::string large = std::to_string(i) + std::string(500'000, 'e');
    redis.ask({"RPUSH", "l", large});
    redis.ask({"SADD", "s", large});
  }
  redis.backend.replica().request_checkpoint();
  redis.backend.end_tick();
  redis.backend.restart();
  CHECK(redis.ask("LLEN l") == "12");
  CHECK(redis.ask("SCARD s") == "12");
  CHECK(redis.backend.replica().view(redis.backend.now()).table_bytes < 4 << 20);
}

TEST_CASE("DEL works on more counters than its memory holds, unless it must be one entry") {
  int long_commands = 0;
  TestServer redis(with_command_memory(1 << 20), counting_long_commands(long_commands));
  for (int i = 0; i < 12'000; ++i) {
    redis.ask("HINCRBY h " + std::to_string(i) + " 1");
  }
  redis.ask("MULTI");
  redis.ask("DEL h");
  check_refused_whole(redis, "EXEC", "--command-memory");
  CHECK(redis.ask("DEL h") == "1");
  CHECK(redis.ask("HLEN h") == "0");
}

TEST_CASE("a transaction logs only the last of its values of a string") {
  TestServer redis(with_command_memory(8 << 20));
  redis.ask("SETBIT active 8000000 1");
  redis.ask("MULTI");
  for (int user = 0; user < 100; ++user) {
    redis.ask("BITFIELD active SET u1 " + std::to_string(user) + " 1");
    redis.ask({"APPEND", "log", std::string(5000, 'x')});
  }
  CHECK(redis.ask("EXEC").ends_with(", [0], 500000]"));
  redis.backend.restart();
  CHECK(redis.ask("BITCOUNT active") == "101");
  CHECK(redis.ask("STRLEN log") == "500000");
}

}  // namespace
}  // namespace starling::test
