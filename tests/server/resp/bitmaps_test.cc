#include <algorithm>
#include <string>
#include <utility>

#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

TEST_CASE("bits are counted from the highest of the first byte") {
  TestServer redis;
  CHECK(redis.ask("SETBIT b 7 1") == "0");
  CHECK(redis.ask("SETBIT b 7 1") == "1");
  CHECK(redis.ask("SETBIT b 9 1") == "0");
  CHECK(redis.ask("GET b") == "'\x01\x40'");
  CHECK(redis.ask("GETBIT b 7") == "1");
  CHECK(redis.ask("GETBIT b 1000") == "0");
  CHECK(redis.ask("BITCOUNT b") == "2");
  CHECK(redis.ask("BITCOUNT b 8 -1 BIT") == "1");
  CHECK(redis.ask("BITPOS b 1") == "7");
  CHECK(redis.ask("BITPOS b 1 1") == "9");
  CHECK(redis.ask("BITPOS b 0 1 1") == "8");
  CHECK(redis.ask("SETBIT b 4294967296 1") == "-ERR bit offset is not an integer or out of range");
}

TEST_CASE("BITCOUNT and BITPOS find a bit at any place of a long string, in any range") {
  constexpr int size = 200;
  for (int bit = 0; bit < size; ++bit) {
    TestServer redis;
    const std::string place = std::to_string(bit);
    redis.ask("SETBIT b " + std::to_string(size - 1) + " 0");
    redis.ask("SETBIT b " + place + " 1");
    redis.ask("BITOP NOT inverse b");
    for (const auto& [first, last] : {std::pair{0, 199}, {3, 130}, {8, 71}, {64, 126}, {70, 198}}) {
      const std::string range = " " + std::to_string(first) + " " + std::to_string(last) + " BIT";
      CAPTURE(bit);
      CAPTURE(range);
      const bool is_within = first <= bit && bit <= last;
      CHECK(redis.ask("BITCOUNT b" + range) == (is_within ? "1" : "0"));
      CHECK(redis.ask("BITCOUNT inverse" + range) ==
            std::to_string(last - first + (is_within ? 0 : 1)));
      CHECK(redis.ask("BITPOS b 1" + range) == (is_within ? place : "-1"));
      CHECK(redis.ask("BITPOS inverse 0" + range) == (is_within ? place : "-1"));
    }
  }
}

TEST_CASE("BITOP continues the shorter string with zeros, whatever the two sizes") {
  TestServer redis;
  const auto repeated = [](std::size_t size, char byte) { return std::string(size, byte); };
  for (const std::size_t one : {1U, 7U, 8U, 19U}) {
    for (const std::size_t other : {1U, 8U, 11U, 30U}) {
      redis.ask({"MSET", "a", repeated(one, 'c'), "b", repeated(other, '5')});
      const std::size_t both = std::min(one, other);
      const std::string rest = repeated(std::max(one, other) - both, one > other ? 'c' : '5');
      const auto result = [&](const std::string& operation) {
        redis.ask("BITOP " + operation + " r a b");
        return redis.ask("GET r");
      };
      CHECK(result("OR") == "'" + repeated(both, 'c' | '5') + rest + "'");
      CHECK(result("XOR") == "'" + repeated(both, 'c' ^ '5') + rest + "'");
      CHECK(result("AND") == "'" + repeated(both, 'c' & '5') + repeated(rest.size(), '\0') + "'");
    }
  }
}

TEST_CASE("a counter's bits are those of its digits") {
  TestServer redis;
  CHECK(redis.ask("INCRBY n 65") == "65");
  CHECK(redis.ask("BITCOUNT n") == "8");
  CHECK(redis.ask("SETBIT n 7 1") == "0");
  CHECK(redis.ask("GET n") == "'75'");
  CHECK(redis.ask("INCR n") == "76");
}

TEST_CASE("fields of any width wrap, saturate or fail") {
  TestServer redis;
  CHECK(redis.ask("BITFIELD f SET u8 0 255 GET i8 0 GET u4 #1") == "[0, -1, 15]");
  CHECK(redis.ask("BITFIELD f INCRBY u8 0 1") == "[0]");
  CHECK(redis.ask("BITFIELD f OVERFLOW SAT INCRBY i8 0 200 OVERFLOW FAIL INCRBY i8 0 1") ==
        "[127, nil]");
  CHECK(redis.ask("BITFIELD_RO f GET i8 0") == "[127]");
  CHECK(redis.ask("BITFIELD f OVERFLOW SAT SET i8 0 -200 GET i8 0") == "[127, -128]");
  CHECK(redis.ask("BITFIELD f OVERFLOW SAT SET i8 0 -9223372036854775808 GET i8 0") ==
        "[-128, 127]");  // the same as in Redis
  CHECK(redis.ask("BITFIELD f OVERFLOW SAT SET i64 0 -1 GET i64 0") == "[9151314442816847872, -1]");
  CHECK(redis.ask("BITFIELD_RO f SET i8 0 1") ==
        "-ERR BITFIELD_RO only supports the GET subcommand");
}

TEST_CASE("strings are combined bit by bit") {
  TestServer redis;
  redis.ask("SET a abc");
  redis.ask("SET b ab");
  CHECK(redis.ask("BITOP AND d a b") == "3");
  CHECK(redis.ask(Words{"GET", "d"}) == std::string("'ab\0'", 5));
  CHECK(redis.ask("BITOP OR d a b none") == "3");
  CHECK(redis.ask("GET d") == "'abc'");
  CHECK(redis.ask("BITOP XOR d none") == "0");
  CHECK(redis.ask("EXISTS d") == "0");
}

}  // namespace
}  // namespace starling::test
