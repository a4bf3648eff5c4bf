// Deadlines of the fields of hashes: replies of Redis 7.4 and 8.0.
#include <string>

#include "tests/server/resp/guest.h"

namespace starling::test {
namespace {

TEST_CASE("a field ends at its deadline, and the key with its last field") {
  TestServer redis;
  CHECK(redis.ask("HSET h a 1 b 2 c 3") == "3");
  CHECK(redis.ask("HPEXPIRE h 1000 FIELDS 3 a b missing") == "[1, 1, -2]");
  CHECK(redis.ask("HPTTL h FIELDS 4 a b c missing") == "[1000, 1000, -1, -2]");
  CHECK(redis.ask("HTTL h FIELDS 1 a") == "[1]");
  redis.backend.idle_ms(999);
  CHECK(redis.ask("HLEN h") == "3");
  redis.backend.idle_ms(1);
  CHECK(redis.ask("HLEN h") == "1");
  CHECK(redis.ask("HGETALL h") == "['c', '3']");
  CHECK(redis.ask("HMGET h a c") == "[nil, '3']");
  CHECK(redis.ask("HEXISTS h a") == "0");
  CHECK(redis.ask("HSCAN h 0") == "['0', ['c', '3']]");
  CHECK(redis.ask("HRANDFIELD h 5") == "['c']");
  CHECK(redis.ask("HTTL h FIELDS 1 a") == "[-2]");
  CHECK(redis.ask("HEXPIRE h 0 FIELDS 1 c") == "[2]");
  CHECK(redis.ask("EXISTS h") == "0");
}

TEST_CASE("expiry deletes ended fields, and tells what is left of the others") {
  TestServer redis;
  CHECK(redis.ask("HSET h a 1 b 2 c 3") == "3");
  CHECK(redis.ask("HPEXPIRE h 100 FIELDS 1 a") == "[1]");
  CHECK(redis.ask("HPEXPIRE h 5000 FIELDS 1 b") == "[1]");
  const auto ops = [&] { return redis.backend.replica().applied().components().front().n; };
  const auto before = ops();
  for (int i = 0; i < 10; ++i) {
    redis.backend.pass_ms(100);
  }
  CHECK(ops() > before);
  CHECK(redis.ask("HKEYS h") == "['b', 'c']");
  for (int i = 0; i < 50; ++i) {
    redis.backend.pass_ms(100);
  }
  const auto after = ops();
  CHECK(redis.ask("HKEYS h") == "['c']");
  CHECK(ops() == after);
}

TEST_CASE("expiry finds the field of a new hash that also gets a TTL of its own") {
  TestServer redis;
  CHECK(redis.ask("HSETEX old PX 100 FIELDS 1 f v") == "1");
  CHECK(redis.ask("EXPIRE old 1000") == "1");
  CHECK(redis.ask("RENAME old h") == "OK");
  for (int i = 0; i < 10; ++i) {
    redis.backend.pass_ms(100);
  }
  CHECK(redis.ask("DBSIZE") == "0");
}

TEST_CASE("expiry catches up at once if a command has had to hide many fields") {
  TestServer redis;
  constexpr int count = 3000;
  std::string fields;
  std::string pairs;
  for (int i = 0; i < count; ++i) {
    fields += " f" + std::to_string(i);
    pairs += " f" + std::to_string(i) + " v";
  }
  CHECK(redis.ask("HSET h stays v" + pairs) == "3001");
  (void)redis.ask("HPEXPIRE h 1000 FIELDS 3000" + fields);
  const auto ops = [&] { return redis.backend.replica().applied().components().front().n; };
  const auto before = ops();
  redis.backend.idle_ms(1000);
  CHECK(redis.ask("HLEN h") == "1");
  redis.backend.pass_ms(20);           // one step; a long command has held its key until now
  CHECK(ops() - before == 2 * count);  // each field and its deadline
}

TEST_CASE("a command that names its fields, or none, does not look at all that have ended") {
  constexpr int count = 3000;
  std::string pairs;
  for (int i = 0; i < count; ++i) {
    pairs += " f" + std::to_string(i) + " v";
  }
  for (const char* command : {"HGET h f1", "HSET h f1 v", "HINCRBY h f1 1", "EXISTS h", "TTL h"}) {
    CAPTURE(command);
    TestServer redis;
    CHECK(redis.ask("HSETEX h PX 1000 FIELDS 3000" + pairs) == "1");
    CHECK(redis.ask("HSET h stays v") == "1");
    const auto ops = [&] { return redis.backend.replica().applied().components().front().n; };
    const auto before = ops();
    redis.backend.idle_ms(1000);
    (void)redis.ask(command);
    redis.backend.pass_ms(20);
    CHECK(ops() - before < count);  // expiry had no reason to catch up at once
  }
}

TEST_CASE("ended fields stay hidden after a restart, and expiry finds them on the disk") {
  TestServer redis;
  CHECK(redis.ask("HSET h a 1 b 2") == "2");
  CHECK(redis.ask("HPEXPIRE h 3000 FIELDS 1 a") == "[1]");
  CHECK(redis.ask("HSET gone a 1") == "1");
  CHECK(redis.ask("HPEXPIRE gone 3000 FIELDS 1 a") == "[1]");
  CHECK(redis.ask("SAVE") == "OK");
  redis.backend.pass_ms(100);
  redis.backend.restart();
  redis.backend.pass_ms(2000);
  CHECK(redis.ask("HKEYS h") == "['a', 'b']");
  CHECK(redis.ask("DBSIZE") == "2");
  for (int i = 0; i < 30; ++i) {
    redis.backend.pass_ms(100);
  }
  CHECK(redis.ask("HKEYS h") == "['b']");
  CHECK(redis.ask("DBSIZE") == "1");
}

TEST_CASE("a new value has no deadline, an increment keeps it") {
  TestServer redis;
  CHECK(redis.ask("HSET h a 1 n 1 d 1") == "3");
  CHECK(redis.ask("HEXPIRE h 100 FIELDS 3 a n d") == "[1, 1, 1]");
  CHECK(redis.ask("HSET h a 2") == "0");
  CHECK(redis.ask("HINCRBY h n 1") == "2");
  CHECK(redis.ask("HDEL h d") == "1");
  CHECK(redis.ask("HINCRBY h d 5") == "5");
  CHECK(redis.ask("HTTL h FIELDS 3 a n d") == "[-1, 100, -1]");
  CHECK(redis.ask("HPERSIST h FIELDS 3 a n missing") == "[-1, 1, -2]");
  CHECK(redis.ask("HTTL h FIELDS 1 n") == "[-1]");
}

TEST_CASE("NX, XX, GT and LT compare with the present deadline") {
  TestServer redis;
  CHECK(redis.ask("HSET h a 1 b 2") == "2");
  CHECK(redis.ask("HEXPIRE h 100 XX FIELDS 1 a") == "[0]");
  CHECK(redis.ask("HEXPIRE h 100 GT FIELDS 1 a") == "[0]");
  CHECK(redis.ask("HEXPIRE h 100 NX FIELDS 1 a") == "[1]");
  CHECK(redis.ask("HEXPIRE h 200 NX FIELDS 1 a") == "[0]");
  CHECK(redis.ask("HEXPIRE h 50 GT FIELDS 1 a") == "[0]");
  CHECK(redis.ask("HEXPIRE h 50 LT FIELDS 2 a b") == "[1, 1]");
  CHECK(redis.ask("HEXPIREAT h 4102444800 XX FIELDS 1 a") == "[1]");
  CHECK(redis.ask("HEXPIRETIME h FIELDS 1 a") == "[4102444800]");
  CHECK(redis.ask("HPEXPIREAT h 4102444800001 FIELDS 1 a") == "[1]");
  CHECK(redis.ask("HPEXPIRETIME h FIELDS 1 a") == "[4102444800001]");
}

TEST_CASE("HGETDEL, HGETEX and HSETEX") {
  TestServer redis;
  CHECK(redis.ask("HSETEX h EX 100 FIELDS 2 a 1 b 2") == "1");
  CHECK(redis.ask("HTTL h FIELDS 2 a b") == "[100, 100]");
  CHECK(redis.ask("HSETEX h FNX FIELDS 2 b 3 c 3") == "0");
  CHECK(redis.ask("HSETEX h FXX KEEPTTL FIELDS 1 b 3") == "1");
  CHECK(redis.ask("HSETEX none FXX FIELDS 1 b 3") == "0");
  CHECK(redis.ask("EXISTS none") == "0");
  CHECK(redis.ask("HTTL h FIELDS 1 b") == "[100]");
  CHECK(redis.ask("HGETEX h PERSIST FIELDS 2 b c") == "['3', nil]");
  CHECK(redis.ask("HGETEX h PX 5000 FIELDS 1 b") == "['3']");
  CHECK(redis.ask("HGETEX h FIELDS 1 b") == "['3']");
  CHECK(redis.ask("HPTTL h FIELDS 1 b") == "[5000]");
  CHECK(redis.ask("HGETDEL h FIELDS 3 a b c") == "['1', '3', nil]");
  CHECK(redis.ask("EXISTS h") == "0");
}

TEST_CASE("requests about fields are checked like in Redis") {
  TestServer redis;
  const std::string missing =
      "-ERR Mandatory argument FIELDS is missing or not at the right position";
  CHECK(redis.ask("HEXPIRE h 1 FIELD 1 a") == missing);
  CHECK(redis.ask("HTTL h FELDS 1 a") == missing);
  CHECK(redis.ask("HEXPIRE h 1 FIELDS 2 a") ==
        "-ERR The `numfields` parameter must match the number of arguments");
  CHECK(redis.ask("HEXPIRE h 1 FIELDS 0 a") ==
        "-ERR Parameter `numFields` should be greater than 0");
  CHECK(redis.ask("HTTL h FIELDS x a") == "-ERR Number of fields must be a positive integer");
  CHECK(redis.ask("HEXPIRE h -1 FIELDS 1 a") == "-ERR invalid expire time, must be >= 0");
  CHECK(redis.ask("HEXPIRE h 99999999999999 FIELDS 1 a") ==
        "-ERR invalid expire time in 'hexpire' command");
  CHECK(redis.ask("HSETEX h EX 1 PX 1 FIELDS 1 a 1") ==
        "-ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified");
  CHECK(redis.ask("HSETEX h GT FIELDS 1 a 1") == "-ERR unknown argument: GT");
  CHECK(redis.ask("HSETEX h FIELDS 2 a 1 b") ==
        "-ERR wrong number of arguments for 'hsetex' command");
  CHECK(redis.ask("SET s x") == "OK");
  CHECK(redis.ask("HEXPIRE s 1 FIELDS 1 a") == wrong_type);
  CHECK(redis.ask("HTTL none FIELDS 2 a b") == "[-2, -2]");
}

TEST_CASE("copies and dumps keep the deadlines of fields") {
  TestServer redis;
  CHECK(redis.ask("HSET h a 1 b 2") == "2");
  CHECK(redis.ask("HPEXPIREAT h 4102444800000 FIELDS 1 a") == "[1]");
  CHECK(redis.ask("COPY h copy") == "1");
  CHECK(redis.ask("RENAME copy named") == "OK");
  CHECK(redis.ask("HPEXPIRETIME named FIELDS 2 a b") == "[4102444800000, -1]");
  const std::string dump = redis.ask("DUMP h");
  const std::string bytes = dump.substr(1, dump.size() - 2);
  CHECK(redis.ask(Words{"RESTORE", "back", "0", bytes}) == "OK");
  CHECK(redis.ask("HPEXPIRETIME back FIELDS 2 a b") == "[4102444800000, -1]");
  CHECK(redis.sorted("HGETALL back") == redis.sorted("HGETALL h"));
  std::string damaged = bytes;
  damaged[1] = 2;  // a hash without deadlines
  CHECK(redis.ask(Words{"RESTORE", "bad", "0", damaged}) == "-ERR Bad data format");
}

TEST_CASE("a user needs permission to write a hash to set deadlines of its fields") {
  TestServer redis;
  CHECK(redis.ask("COMMAND GETKEYSANDFLAGS HEXPIRE h 1 FIELDS 1 a") == "[['h', [RW, update]]]");
  CHECK(redis.ask("COMMAND GETKEYSANDFLAGS HGETDEL h FIELDS 1 a") ==
        "[['h', [RW, access, delete]]]");
  CHECK(redis.ask("COMMAND GETKEYSANDFLAGS HTTL h FIELDS 1 a") == "[['h', [RO, access]]]");
}

}  // namespace
}  // namespace starling::test
