#include "server/resp/values/dump.h"

#include <cmath>
#include <limits>

#include "crdt/types/mv_register.h"
#include "tests/server/resp/test_server.h"
#include "wire/json/parse.h"

namespace starling::test {
namespace {

std::string unquoted(const std::string& reply) { return reply.substr(1, reply.size() - 2); }

TEST_CASE("every type comes back from its dump, with or without a time to live") {
  TestServer redis;
  redis.ask("SET string text");
  redis.ask("INCRBY number 42");
  redis.ask("HSET hash f v g 1");
  redis.ask("HINCRBY hash g 4");
  redis.ask("SADD set a b c");
  redis.ask("ZADD zset 1.5 a inf b");
  redis.ask("RPUSH list x y x");
  redis.ask("PFADD visitors a b c");
  const std::vector<std::pair<std::string, std::string>> looks{
      {"string", "GET"},  {"number", "GET"},  {"hash", "HGETALL"},    {"set", "SMEMBERS"},
      {"zset", "ZRANGE"}, {"list", "LRANGE"}, {"visitors", "PFCOUNT"}};
  for (const auto& [key, look] : looks) {
    CAPTURE(key);
    const std::string dump = unquoted(redis.ask("DUMP " + key));
    CHECK(redis.ask(Words{"RESTORE", key, "0", dump}) ==
          "-BUSYKEY Target key name already exists.");
    CHECK(redis.ask(Words{"RESTORE", "copy", "5000", dump, "REPLACE", "IDLETIME", "9"}) == "OK");
    CHECK(redis.ask("PTTL copy") == "5000");
    const std::string rest = look.ends_with("RANGE") ? " 0 -1" : "";
    CHECK(redis.ask(look + " copy" + rest) == redis.ask(look + " " + key + rest));
    CHECK(unquoted(redis.ask("DUMP copy")) == dump);
  }
  CHECK(redis.ask("ZSCORE zset a") == "'1.5'");
  CHECK(redis.ask("DUMP none") == "nil");
}

std::string from_hex(std::string_view digits) {
  std::string bytes;
  for (std::size_t i = 0; i < digits.size(); i += 2) {
    bytes += static_cast<char>(std::stoi(std::string(digits.substr(i, 2)), nullptr, 16));
  }
  return bytes;
}

// Answers of DUMP of real servers.
TEST_CASE("dumps of Redis 7, Redis 8 and Valkey 9 are restored here") {
  TestServer redis;
  const auto restored = [&](std::string_view hex, const std::string& look) {
    const std::string answer = redis.ask(Words{"RESTORE", "k", "0", from_hex(hex), "REPLACE"});
    return answer == "OK" ? redis.ask(look) : answer;
  };
  CHECK(restored("000568656c6c6f0a006372df766534200a", "GET k") == "'hello'");
  CHECK(restored("1201020c0c00000002008161020101ff0a0094962b23ac17aa85", "LRANGE k 0 -1") ==
        "['a', '1']");
  CHECK(restored("0202016201610a0075d99d835ef85f65", "SMISMEMBER k a b c") == "[1, 1, 0]");
  CHECK(restored("10121200000004008166028178028167020701ff0a00d5c40f4cd0ceadc4", "HMGET k f g") ==
        "['x', '7']");
  CHECK(restored("111717000000040081610283312e350481620283696e6604ff0a00cbfa382510d6d632",
                 "ZRANGE k 0 -1 WITHSCORES") == "['a', '1.5', 'b', 'inf']");
  CHECK(restored("130110000000000000000500000000000000011d1d000000"
                 "0a0001010001010181660200010201000100018178020401ff0105010501000001000a00"
                 "9d424730634788ea",
                 "XRANGE k - +") == "[['5-1', ['f', 'x']]]");
  // The field expires on the first day of 2100.
  for (const char* hex : {"1900d8c32cbb03000017170000000300816602817802f400d8c32cbb03000009ff0c00"
                          "c82a6a1f2a22b854",
                          "16010166017800d8c32cbb0300005000596888ceb6a58b55"}) {
    CHECK(restored(hex, "HGET k f") == "'x'");
    CHECK(redis.ask("HPEXPIRETIME k FIELDS 1 f") == "[4102444800000]");
  }
}

// Redis 8.8 has delivered 1-1 and 2-1 to c; then XNACK has released 2-1, and XDEL has deleted 1-1.
TEST_CASE("a stream of Redis is restored with its groups, and an array is refused by its name") {
  TestServer redis;
  const std::string stream = from_hex(
      "1b01100000000000000001000000000000000128280000000f00010101010101816602000103010001000181"
      "780204010201010100018179020401ff01020102010101020101670201020200000000000000010000000000"
      "00000146a796aea2010000010000000000000002000000000000000100000000000000000101016346a796ae"
      "a201000046a796aea20100000100000000000000010000000000000001010000000000000002000000000000"
      "0001406440640000000e00a4d0bc0e511a37f5");
  CHECK(redis.ask(Words{"RESTORE", "s", "0", stream}) == "OK");
  CHECK(redis.ask("XPENDING s g") == "[2, '1-1', '2-1', [['', '1'], ['c', '1']]]");
  CHECK(redis
            .ask(Words{"RESTORE", "a", "0",
                       from_hex("1c0100000101000000000000000e005e17f7b92ee56201")})
            .contains("value of the type array"));
}

TEST_CASE("a damaged dump of Redis is refused, whichever bit was changed") {
  const std::string dump =
      from_hex("111717000000040081610283312e350481620283696e6604ff0a00cbfa382510d6d632");
  CHECK(resp::read_dump(dump));
  for (std::size_t bit = 0; bit < dump.size() * 8; ++bit) {
    std::string damaged = dump;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    CHECK_FALSE(resp::read_dump(damaged));
  }
}

TEST_CASE("a dump that is over already deletes what it replaces") {
  TestServer redis;
  redis.ask("SET k v");
  const std::string dump = unquoted(redis.ask("DUMP k"));
  CHECK(redis.ask(Words{"RESTORE", "k", "1", dump, "ABSTTL", "REPLACE"}) == "OK");
  CHECK(redis.ask("EXISTS k") == "0");
  CHECK(redis.ask(Words{"RESTORE", "k", "-1", dump}) == "-ERR Invalid TTL value, must be >= 0");
  CHECK(redis.ask(Words{"RESTORE", "k", "0", dump, "FREQ", "256"}) ==
        "-ERR Invalid FREQ value, must be >= 0 and <= 255");
}

TEST_CASE("bytes that are no dump are refused, whichever bit was changed") {
  TestServer redis;
  redis.ask("ZADD z 1 a 2 b");
  const std::string dump = unquoted(redis.ask("DUMP z"));
  CHECK(resp::read_dump(dump));
  for (std::size_t bit = 0; bit < dump.size() * 8; ++bit) {
    std::string damaged = dump;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    CHECK_FALSE(resp::read_dump(damaged));
  }
  for (std::size_t size = 0; size < dump.size(); ++size) {
    CHECK_FALSE(resp::read_dump(std::string_view(dump).substr(0, size)));
  }
  CHECK(redis.ask(Words{"RESTORE", "k", "0", "junk"}) == "-ERR Bad data format");
}

TEST_CASE("RESTORE has the limits of the commands that write such a value") {
  TestServer source;
  resp::Options small = usual_options();
  small.max_value_bytes = 2u << 20;
  TestServer redis({}, small);
  const std::string large(1'500'000, 'x');
  for (const Words& write : {Words{"HSET", "h", "f", large}, Words{"RPUSH", "l", large}}) {
    source.ask(write);
    CHECK(redis.ask(Words{"RESTORE", write[1], "0", unquoted(source.ask("DUMP " + write[1]))}) ==
          "OK");
  }
  resp::DumpWriter set(ObjectType::set);
  set.add(large);
  CHECK(redis.ask(Words{"RESTORE", "s", "0", set.finish()}).ends_with("the limit is 1048576"));
}

// With such a key a part ends after a few values.
TEST_CASE("a document is restored in parts, and an invalid one replaces nothing") {
  TestServer redis({}, in_small_turns());
  const std::string key(60'000, 'k');
  const auto restore = [&](const std::string& text) {
    resp::DumpWriter dump(ObjectType::json);
    dump.add(text);
    return redis.ask(Words{"RESTORE", key, "0", dump.finish(), "REPLACE"});
  };
  const std::string rest = R"([1,[2,3,{"z":4,"y\",":[5,6,7,8,9,10],"x":{}}],"],",[],11,12,13]})";
  const std::string text = R"({"b":0,"a":)" + rest;
  CHECK(restore(R"( { "b" : 0 , "a" : )" + rest) == "OK");
  CHECK(redis.ask(Words{"JSON.GET", key}) == "'" + text + "'");
  for (std::size_t i = 0; i < text.size(); ++i) {
    const std::string changed = text.substr(0, i) + ',' + text.substr(i);
    CAPTURE(changed);
    const bool is_valid = json::parse(changed).has_value();
    CHECK((restore(changed) == "OK") == is_valid);
    CHECK(redis.ask(Words{"JSON.GET", key}) == "'" + (is_valid ? changed : text) + "'");
    REQUIRE(restore(text) == "OK");
  }
}

TEST_CASE("a value of a register that looks like packed values stays one value") {
  TestServer redis;
  resp::DumpWriter writer(ObjectType::mv_register);
  writer.add(mv_payload(std::vector<std::string_view>{"a", "b"}));
  const std::string dump = writer.finish();
  CHECK(redis.ask(Words{"RESTORE", "k", "0", dump}) == "OK");
  CHECK(unquoted(redis.ask("DUMP k")) == dump);
}

// The checksum only detects accidental damage. Forged dumps are refused if their content is
// invalid.
TEST_CASE("a dump that somebody made up is refused unless it could be one") {
  const auto made = [](ObjectType type, std::initializer_list<std::string> parts) {
    resp::DumpWriter dump(type);
    for (const std::string& part : parts) {
      dump.add(part);
    }
    return resp::read_dump(dump.finish()).has_value();
  };
  const std::string one = resp::dumped_score(1);
  CHECK(made(ObjectType::set, {"a"}));
  CHECK_FALSE(made(ObjectType::set, {"a", "a"}));
  CHECK(made(ObjectType::set, {"a", "b"}));
  CHECK(made(ObjectType::set, {"b", "a"}));
  CHECK_FALSE(made(ObjectType::set, {"a", "b", "a"}));
  CHECK_FALSE(made(ObjectType::set, {}));
  CHECK_FALSE(made(ObjectType::string, {"a", "b"}));
  CHECK_FALSE(made(ObjectType::hash, {"a"}));
  CHECK(made(ObjectType::sorted_set, {"a", one}));
  CHECK_FALSE(made(ObjectType::sorted_set, {"a", "1"}));
  CHECK_FALSE(made(ObjectType::sorted_set,
                   {"a", resp::dumped_score(std::numeric_limits<double>::quiet_NaN())}));
  CHECK(made(ObjectType::mv_register, {"a", "b"}));
  const std::string state = encode_stream_state({});
  const std::string id = stream_subkey({5, 1});
  const std::string position = id + '\0';
  CHECK(made(ObjectType::stream, {"", state, "", "", "gname", position, "cann", "", "p" + id, ""}));
  CHECK_FALSE(made(ObjectType::stream, {"", state, "", ""}));
  CHECK_FALSE(made(ObjectType::stream, {"", state, "", "", "cann", ""}));
  CHECK_FALSE(made(ObjectType::stream, {"", state, "", "", "gname", id}));
  CHECK_FALSE(made(ObjectType::stream, {"", state, "", "", "gname", position, "p5-1", ""}));
  CHECK_FALSE(made(ObjectType::stream, {"", state, "", "", "gname", position, "", ""}));
  CHECK_FALSE(made(ObjectType::none, {"a"}));
  CHECK_FALSE(made(static_cast<ObjectType>(99), {"a"}));
}

}  // namespace
}  // namespace starling::test
