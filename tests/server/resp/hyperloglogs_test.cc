#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

Words many(const char* command, const char* key, std::size_t first, std::size_t count) {
  Words words{command, key};
  for (std::size_t i = first; i < first + count; ++i) {
    words.push_back("e" + std::to_string(i));
  }
  return words;
}

TEST_CASE("a HyperLogLog counts each element once, and is a string to those who ask") {
  TestServer redis;
  CHECK(redis.ask("PFADD h a b c") == "1");
  CHECK(redis.ask("PFADD h c b a") == "0");
  CHECK(redis.ask("PFCOUNT h") == "3");
  CHECK(redis.ask("PFADD h") == "0");
  CHECK(redis.ask("PFADD empty") == "1");
  CHECK(redis.ask("PFCOUNT empty") == "0");
  CHECK(redis.ask("TYPE h") == "string");
  CHECK(redis.ask("OBJECT ENCODING h") == "'raw'");
  CHECK(redis.ask("SCAN 0 TYPE string COUNT 100") == "['0', ['h', 'empty']]");
  CHECK(redis.ask("PFADD h d") == "1");
  CHECK(redis.ask("PFCOUNT h none empty") == "4");
}

TEST_CASE("a value from GET can be SET, and counted on") {
  TestServer redis;
  redis.ask(Words{"PFADD", "h", "a", "b", "c", ""});
  const std::string reply = redis.ask("GET h");
  const std::string value = reply.substr(1, reply.size() - 2);
  CHECK(value.size() == 30);  // the same bytes as in Redis
  CHECK(value.substr(16, 7) == "\x57\x31\x84\x49\xc0\x80\x50");
  CHECK(redis.ask("STRLEN h") == "30");
  redis.ask(Words{"SET", "copy", value, "EX", "100"});
  CHECK(redis.ask("PFCOUNT copy") == "4");
  CHECK(redis.ask("PFADD copy a") == "0");
  CHECK(redis.ask("PFADD copy x") == "1");
  CHECK(redis.ask("PFCOUNT copy") == "5");
  CHECK(redis.ask("TTL copy") == "100");
  CHECK(redis.ask("GETSET h text") == reply);
  CHECK(redis.ask("PFCOUNT h") == "-WRONGTYPE Key is not a valid HyperLogLog string value.");
  CHECK(redis.ask("APPEND copy x") == wrong_type);
  CHECK(redis.ask("SADD s a") == "1");
  CHECK(redis.ask("PFADD s a") == wrong_type);
}

TEST_CASE("an empty one is copied, renamed and moved") {
  TestServer redis;
  redis.ask("PFADD e");
  redis.ask("SET t text");
  CHECK(redis.ask("COPY e t REPLACE") == "1");
  CHECK(redis.ask("RENAME e f") == "OK");
  CHECK(redis.ask("EXISTS t f") == "2");
  CHECK(redis.ask("MOVE f 1") == "1");
  redis.ask("SELECT 1");
  CHECK(redis.ask("EXISTS f") == "1");
}

TEST_CASE("a large one lies in chunks, is copied, merged and renamed") {
  TestServer redis;
  for (std::size_t first = 0; first < 10'000; first += 500) {
    redis.ask(many("PFADD", "h", first, 500));
  }
  const std::string count = redis.ask("PFCOUNT h");
  CHECK(redis.ask(many("PFADD", "h", 4000, 500)) == "0");
  CHECK(redis.ask("COPY h h2") == "1");
  CHECK(redis.ask("PFCOUNT h2") == count);
  CHECK(redis.ask(many("PFADD", "more", 10'000, 100)) == "1");
  CHECK(redis.ask("PFMERGE more h h2 none") == "OK");
  CHECK(redis.ask("RENAME more h") == "OK");
  CHECK(redis.ask(many("PFADD", "h", 9'950, 150)) == "0");
  CHECK(redis.ask("DEL h") == "1");
  CHECK(redis.ask("PFCOUNT h") == "0");
  CHECK(redis.ask("PFADD h2 x y") == "1");
}

TEST_CASE("PFCOUNT shows each change, also one of its own transaction") {
  TestServer redis;
  redis.ask("PFADD h a b");
  CHECK(redis.ask("PFCOUNT h") == "2");
  for (const char* line :
       {"MULTI", "PFCOUNT h", "PFADD h c", "PFCOUNT h", "DEL h", "PFCOUNT h", "PFADD h d"}) {
    redis.ask(line);
  }
  CHECK(redis.ask("EXEC") == "[2, 1, 3, 1, 0, 1]");
  CHECK(redis.ask("PFCOUNT h") == "1");
  redis.ask("PFADD h e");
  CHECK(redis.ask("PFCOUNT h") == "2");
  redis.ask("PFADD other x y z");
  redis.ask("RENAME other h");
  CHECK(redis.ask("PFCOUNT h") == "3");
}

}  // namespace
}  // namespace starling::test
