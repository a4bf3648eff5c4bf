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

TEST_CASE("each command treats a bitmap like the plain string with its bytes") {
  const std::string long_text = "12" + std::string(300, '\0') + std::string(300, '\xFF') + "end";
  for (const std::string& text : {std::string("12"), long_text}) {
    for (const char* command : {"GET k",
                                "MGET k k",
                                "STRLEN k",
                                "GETRANGE k 1 -2",
                                "GETRANGE k 300 520",
                                "GETBIT k 2500",
                                "BITCOUNT k",
                                "BITCOUNT k 2419 4100 BIT",
                                "BITPOS k 1 2",
                                "BITPOS k 0 302 600",
                                "BITPOS k 0 -200",
                                "BITFIELD_RO k GET i64 3069 GET u8 4836 GET u8 9999",
                                "BITFIELD k INCRBY u8 8 1",
                                "BITOP NOT k k",
                                "BITOP OR to k k",
                                "APPEND k x",
                                "SETRANGE k 1 x",
                                "INCR k",
                                "INCRBYFLOAT k 0.5",
                                "SET k x GET",
                                "SET k x KEEPTTL",
                                "SETNX k x",
                                "GETDEL k",
                                "GETEX k PERSIST",
                                "LCS k k LEN",
                                "TYPE k",
                                "SCAN 0 TYPE string",
                                "DUMP k",
                                "COPY k to",
                                "RENAME k to",
                                "MOVE k 1",
                                "SORT names BY nosort GET *",
                                "PFADD k x",
                                "SADD k x",
                                "DBSIZE"}) {
      const auto replies = [&](bool is_bitmap) {
        TestServer redis;
        redis.ask("RPUSH names k");
        redis.ask({"SET", "k", text, "PXAT", "4000000000000"});
        if (is_bitmap) {
          redis.ask("SETBIT k 0 1");
          redis.ask("SETBIT k 0 0");
        }
        CHECK(redis.ask("CRDT.WHY k").contains("A bit of") == is_bitmap);
        std::string all = redis.ask(command);
        all += redis.ask("MGET k to");
        return all + redis.ask("PEXPIRETIME k");
      };
      INFO(std::string(command));
      CHECK(replies(true) == replies(false));
    }
  }
}

TEST_CASE("a transaction reads its own bits, through each change of the form") {
  TestServer redis;
  for (const char* command : {"MULTI", "INCR k", "SETBIT k 6 1", "INCR k", "SETBIT k 7 1",
                              "APPEND k 0", "SETBIT k 5 0", "GET k", "DEL k", "SETBIT k 1 1"}) {
    redis.ask(command);
  }
  CHECK(redis.ask("EXEC") == "[1, 0, 4, 0, 2, 1, '10', 1, 0]");
  redis.backend.restart();
  CHECK(redis.ask("GET k") == "'@'");
}

TEST_CASE("a string stays plain if its chunks would not fit into one entry") {
  TestServer redis;
  const std::string key(60'000, 'k');
  redis.ask({"SET", key, std::string(200'000, 'a')});
  CHECK(redis.ask({"SETBIT", key, "6", "1"}) == "0");
  CHECK(redis.ask({"GETRANGE", key, "0", "1"}) == "'ca'");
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

TEST_CASE("BITPOS finds a bit on either side of the parts in which it reads") {
  TestServer redis;
  for (const std::string bit : {"100000", "7168", "3072", "3071", "1032", "1024", "1023", "11"}) {
    redis.ask("SETBIT b " + bit + " 1");
    CHECK(redis.ask("BITPOS b 1") == bit);
    CHECK(redis.ask("BITPOS b 1 11 -1 BIT") == bit);
  }
  CHECK(redis.ask("BITPOS b 1 7169 99999 BIT") == "-1");
}

}  // namespace
}  // namespace starling::test
