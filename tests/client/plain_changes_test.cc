// The commands here are as Redis 8.8 and Valkey 9.1 pass them on.
#include "client/kvctl/redis/replication/plain_changes.h"

#include <iterator>
#include <sstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace starling::migration {
namespace {

std::string plain_text(const std::string& change) {
  std::istringstream in(change);
  std::string text;
  for (const Args& words : plain_changes({std::istream_iterator<std::string>(in), {}}).changes) {
    text += text.empty() ? "" : ";";
    for (const std::string& word : words) {
      text += (text.empty() ? "" : " ") + word;
    }
  }
  return text;
}

TEST_CASE("a change loses the conditions that the source has checked") {
  CHECK(plain_text("SET k IFEQ ifne 2 KEEPTTL") == "SET k IFEQ KEEPTTL");
  CHECK(plain_text("SET k NX xx PXAT 9") == "SET k NX PXAT 9");
  CHECK(plain_text("SET k 1 IFEQ NX") == "SET k 1");
  CHECK(plain_text("MSETNX a 1 b 2") == "MSET a 1 b 2");
  CHECK(plain_text("HSETNX h f 1") == "HSET h f 1");
  CHECK(plain_text("DELEX k") == "DEL k");
  CHECK(plain_text("MSETEX 2 a NX b 2 XX PXAT 9") == "SET a NX PXAT 9; SET b 2 PXAT 9");
  CHECK(plain_text("HSETEX h FIELDS 1 FXX 1 PXAT 9 FXX") == "HSETEX h PXAT 9 FIELDS 1 FXX 1");
}

TEST_CASE("a change of several items has halves, which keep its key and its options") {
  CHECK(halves_of_change({"MSET", "a", "1", "b", "2"}) ==
        std::pair(Args{"MSET", "a", "1"}, Args{"MSET", "b", "2"}));
  CHECK(halves_of_change({"LPUSH", "l", "a", "b", "c"}) ==
        std::pair(Args{"LPUSH", "l", "a"}, Args{"LPUSH", "l", "b", "c"}));
  CHECK(halves_of_change({"ZADD", "z", "gt", "1", "a", "2", "b"}) ==
        std::pair(Args{"ZADD", "z", "gt", "1", "a"}, Args{"ZADD", "z", "gt", "2", "b"}));
  CHECK_FALSE(halves_of_change({"HSET", "h", "f", "1"}));
  CHECK_FALSE(halves_of_change({"XADD", "s", "1-0", "f", "1", "g", "2"}));
}

TEST_CASE("the condition of HPEXPIREAT stays, because it decides for each field") {
  CHECK(plain_text("HPEXPIREAT h 9 FIELDS 2 a b GT") == "HPEXPIREAT h 9 GT FIELDS 2 a b");
}

TEST_CASE("XADD and XTRIM lose the options that a node refuses") {
  CHECK(plain_text("XTRIM s MAXLEN = 0 LIMIT 1000 KEEPREF") == "XTRIM s MAXLEN = 0");
  CHECK(plain_text("XADD s DELREF 5-0 LIMIT 1") == "XADD s 5-0 LIMIT 1");
  CHECK(plain_text("XADD s IDMP p i MINID 3 ACKED 5-0 f v") == "XADD s ACKED MINID = 3 5-0 f v");
  CHECK(plain_changes({"XADD", "s", "IDMPAUTO", "p", "5-0", "f", "v"}).left_out ==
        rdb::memory_of_producers);
}

TEST_CASE("an XADD that repeats a message of its producer adds nothing") {
  CHECK(plain_text("XADD s IDMP p i * f v") == "");
}

TEST_CASE("words that are not valid stay as they are") {
  for (const std::string wrong : {"MSETEX 3 a 1", "MSETEX -1", "XADD s IDMP p", "XTRIM s",
                                  "HPEXPIREAT h 9 FIELDS 5 a", "HSETEX h FIELDS", "DELEX"}) {
    CHECK(plain_text(wrong) == wrong);
  }
}

TEST_CASE("RESTORE becomes the commands that write its value, also without a checksum") {
  using namespace std::string_literals;
  const std::string footer = "\x0e\0\0\0\0\0\0\0\0\0"s;
  const std::string list = "\x12\x01\x02\x0b\x0b\0\0\0\x02\0\x01\x01\x02\x01\xff"s + footer;
  const std::string array = "\x1c\x01\0\0\x01\x01\0\0\0\0\0\0\0"s + footer;
  LeftOut left_out;
  CHECK(commands_of_restore({"RESTORE", "k", "5", list}, 100, left_out) ==
        std::vector<Args>{{"DEL", "k"}, {"RPUSH", "k", "1", "2"}, {"PEXPIREAT", "k", "105"}});
  CHECK(left_out.empty());
  CHECK(commands_of_restore({"RESTORE", "k", "5", array, "ABSTTL"}, 100, left_out) ==
        std::vector<Args>{{"DEL", "k"}});
  CHECK(left_out.kinds().contains("value of the type array"));
  CHECK_FALSE(
      commands_of_restore({"RESTORE", "k", "0", list.substr(0, 6) + footer}, 100, left_out));
}

}  // namespace
}  // namespace starling::migration
