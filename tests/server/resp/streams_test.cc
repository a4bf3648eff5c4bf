#include <string>

#include "tests/server/resp/guest.h"

namespace starling::test {
namespace {

TEST_CASE("entries are added behind each other, and read in both directions") {
  TestServer redis;
  CHECK(redis.ask("XADD s 0-0 a b") == "-ERR The ID specified in XADD must be greater than 0-0");
  CHECK(redis.ask("XADD s 0-* a b") == "'0-1'");
  CHECK(redis.ask("XADD s 5 a 1 b 2") == "'5-0'");
  CHECK(redis.ask("XADD s 5-* a 3") == "'5-1'");
  for (const char* id : {"5-1", "5", "3-*"}) {
    CHECK(redis.ask(std::string("XADD s ") + id + " a b") ==
          "-ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  CHECK(redis.ask("XLEN s") == "3");
  CHECK(redis.ask("TYPE s") == "stream");
  CHECK(redis.ask("OBJECT ENCODING s") == "'stream'");
  CHECK(redis.ask("XRANGE s - +") ==
        "[['0-1', ['a', 'b']], ['5-0', ['a', '1', 'b', '2']], ['5-1', ['a', '3']]]");
  CHECK(redis.ask("XRANGE s 5 5") == "[['5-0', ['a', '1', 'b', '2']], ['5-1', ['a', '3']]]");
  CHECK(redis.ask("XRANGE s (5 + COUNT 1") == "[['5-1', ['a', '3']]]");
  CHECK(redis.ask("XREVRANGE s + - COUNT 1") == "[['5-1', ['a', '3']]]");
  CHECK(redis.ask("XREVRANGE s (5-1 - COUNT 2") ==
        "[['5-0', ['a', '1', 'b', '2']], ['0-1', ['a', 'b']]]");
  CHECK(redis.ask("XRANGE s - + COUNT 0") == "nil");
  CHECK(redis.ask("XRANGE none - + COUNT 0") == "[]");
  CHECK(redis.ask("XRANGE s - (0-0") == "-ERR invalid end ID for the interval");
  CHECK(redis.ask("SET text x") == "OK");
  CHECK(redis.ask("XADD text * a b") == wrong_type);
  CHECK(redis.ask("GET s") == wrong_type);
}

TEST_CASE("an ID that XADD makes is the time, then a number from 0") {
  TestServer redis;
  const std::string now = std::to_string(redis.backend.time.unix_ms);
  CHECK(redis.ask("XADD s * a b") == "'" + now + "-0'");
  CHECK(redis.ask("XADD s * a b") == "'" + now + "-1'");
  redis.ask("XADD s 9000000000000-7 a b");
  CHECK(redis.ask("XADD s * a b") == "'9000000000000-8'");
  redis.ask("XADD s 18446744073709551615-18446744073709551615 a b");
  CHECK(redis.ask("XADD s * a b") ==
        "-ERR The stream has exhausted the last possible ID, unable to add more items");
}

TEST_CASE("the oldest entries are removed by number or by ID") {
  TestServer redis;
  for (int i = 1; i <= 250; ++i) {
    redis.ask("XADD s " + std::to_string(i) + "-0 f v");
  }
  CHECK(redis.ask("XADD s MAXLEN ~ 100 251-0 f v") == "'251-0'");
  CHECK(redis.ask("XLEN s") == "151");  // a whole block of 100 went
  CHECK(redis.ask("XTRIM s MAXLEN ~ 100") == "0");
  CHECK(redis.ask("XTRIM s MAXLEN 100") == "51");
  CHECK(redis.ask("XTRIM s MINID = 160") == "8");
  CHECK(redis.ask("XTRIM s MINID ~ 230") == "41");
  CHECK(redis.ask("XADD s MINID 251-0 252-0 f v") == "'252-0'");
  CHECK(redis.ask("XRANGE s - +") == "[['251-0', ['f', 'v']], ['252-0', ['f', 'v']]]");
  CHECK(redis.ask("XADD s MAXLEN 0 253-0 f v") == "'253-0'");
  CHECK(redis.ask("XLEN s") == "0");
  CHECK(redis.ask("EXISTS s") == "1");
  CHECK(redis.ask("XADD s 253-0 f v").starts_with("-ERR The ID specified in XADD is equal"));
  CHECK(redis.ask("XADD none NOMKSTREAM * f v") == "nil");
  CHECK(redis.ask("EXISTS none") == "0");
}

TEST_CASE("wrong options of XADD and XTRIM are answered in Redis's words") {
  TestServer redis;
  const std::string syntax = "-ERR syntax error, ";
  CHECK(redis.ask("XADD s * a") == "-ERR wrong number of arguments for 'xadd' command");
  CHECK(redis.ask("XADD s MAXLEN 3 * a") == "-ERR wrong number of arguments for 'xadd' command");
  CHECK(redis.ask("XADD s MAXLEN -1 * a b") == "-ERR The MAXLEN argument must be >= 0.");
  CHECK(redis.ask("XADD s LIMIT 2 * a b") ==
        syntax + "LIMIT cannot be used without specifying a trimming strategy");
  CHECK(redis.ask("XADD s MAXLEN 3 LIMIT 2 * a b") ==
        syntax + "LIMIT cannot be used without the special ~ option");
  CHECK(redis.ask("XADD s MAXLEN 3 MINID 2 * a b") ==
        syntax + "MAXLEN and MINID options at the same time are not compatible");
  CHECK(redis.ask("XTRIM s LIMIT 0") == syntax + "XTRIM must be called with a trimming strategy");
  CHECK(redis.ask("XTRIM s MAXLEN 1 2") == "-ERR syntax error");
  for (const char* id : {"x", "-", "+", "$", "1-2-3", "1-", "-1", "18446744073709551616"}) {
    CAPTURE(id);
    CHECK(redis.ask(std::string("XADD s ") + id + " a b") ==
          "-ERR Invalid stream ID specified as stream command argument");
  }
  CHECK(redis.ask("EXISTS s") == "0");
}

TEST_CASE("a stream remembers its last ID when entries are deleted") {
  TestServer redis;
  redis.ask("XADD s 1-1 a b");
  redis.ask("XADD s 2-1 a b");
  CHECK(redis.ask("XDEL s 2-1 2-1 9-9") == "1");
  CHECK(redis.ask("XDEL none x") == "0");
  CHECK(redis.ask("XINFO STREAM s") ==
        "['length', 1, 'radix-tree-keys', 1, 'radix-tree-nodes', 2, 'last-generated-id', '2-1', "
        "'max-deleted-entry-id', '2-1', 'entries-added', 2, 'recorded-first-entry-id', '1-1', "
        "'groups', 0, 'first-entry', ['1-1', ['a', 'b']], 'last-entry', ['1-1', ['a', 'b']]]");
  CHECK(redis.ask("XSETID s 1-0") ==
        "-ERR The ID specified in XSETID is smaller than the target stream top item");
  CHECK(redis.ask("XSETID s 1-5 ENTRIESADDED 7 MAXDELETEDID 1-2") == "OK");
  CHECK(redis.ask("XADD s 1-6 a b") == "'1-6'");
  CHECK(redis.ask("XINFO STREAM s FULL COUNT 1") ==
        "['length', 2, 'radix-tree-keys', 1, 'radix-tree-nodes', 2, 'last-generated-id', '1-6', "
        "'max-deleted-entry-id', '1-2', 'entries-added', 8, 'recorded-first-entry-id', '1-1', "
        "'entries', [['1-1', ['a', 'b']]], 'groups', []]");
  CHECK(redis.ask("XSETID none 1-1") == "-ERR no such key");
  CHECK(redis.ask("XINFO STREAM none") == "-ERR no such key");
  redis.ask("DEL s");
  CHECK(redis.ask("XADD s 1-1 a b") == "'1-1'");
}

TEST_CASE("XREAD reads behind an ID, and waits for the next entry") {
  TestServer redis;
  redis.ask("XADD s 1-1 a 1");
  redis.ask("XADD s 2-1 a 2");
  redis.ask("XADD t 1-1 a 3");
  CHECK(redis.ask("XREAD STREAMS s t 1-1 0") ==
        "[['s', [['2-1', ['a', '2']]]], ['t', [['1-1', ['a', '3']]]]]");
  CHECK(redis.ask("XREAD COUNT 1 STREAMS s 0") == "[['s', [['1-1', ['a', '1']]]]]");
  CHECK(redis.ask("XREAD STREAMS s none $ 0") == "nil");
  CHECK(redis.ask("XREAD STREAMS s t 0") ==
        "-ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
        "specified.");
  CHECK(redis.ask("XREAD BLOCK -1 STREAMS s 0") == "-ERR timeout is negative");
  CHECK(redis.ask("COMMAND GETKEYS XREAD COUNT 5 STREAMS s t 0 0") == "['s', 't']");

  Guest one(redis);
  Guest two(redis);
  Guest far(redis);
  CHECK(one.sends("XREAD BLOCK 0 STREAMS t s $ $").hears().empty());
  CHECK(two.sends("XREAD BLOCK 0 STREAMS s 2-1").hears().empty());
  CHECK(far.sends("XREAD BLOCK 0 STREAMS s 50").hears().empty());
  CHECK(redis.ask("XADD s 3-1 a 4") == "'3-1'");
  CHECK(one.hears() == "[['s', [['3-1', ['a', '4']]]]]");
  CHECK(two.hears() == "[['s', [['3-1', ['a', '4']]]]]");
  CHECK(far.hears().empty());
  redis.ask("XADD s 60-0 a 5");
  CHECK(far.hears() == "[['s', [['60-0', ['a', '5']]]]]");
  CHECK(one.sends("XREAD BLOCK 100 STREAMS s $").hears().empty());
  redis.backend.pass_ms(200);
  CHECK(one.hears() == "nil");
  redis.ask("HELLO 3");
  CHECK(redis.ask("XREAD STREAMS t 0") == "{'t': [['1-1', ['a', '3']]]}");
}

TEST_CASE("the ID + reads the last entry") {
  TestServer redis;
  redis.ask("XADD s 5-0 a 1");
  redis.ask("XADD s 5-1 a 2");
  CHECK(redis.ask("XREAD STREAMS s +") == "[['s', [['5-1', ['a', '2']]]]]");
  CHECK(redis.ask("XREAD STREAMS none +") == "nil");
}

TEST_CASE("a stream is copied, dumped and restored with its last ID") {
  TestServer redis;
  redis.ask("XADD s 1-1 a 1");
  redis.ask("XADD s 2-1 a 2");
  redis.ask("XADD s 3-1 a 3");
  redis.ask("XDEL s 3-1");
  const std::string facts = redis.ask("XINFO STREAM s");
  redis.ask("COPY s copy");
  CHECK(redis.ask("XINFO STREAM copy") == facts);
  const std::string dump = redis.ask("DUMP s");
  CHECK(redis.ask(Words{"RESTORE", "again", "0", dump.substr(1, dump.size() - 2)}) == "OK");
  CHECK(redis.ask("XINFO STREAM again") == facts);
  CHECK(redis.ask("RENAME s copy") == "OK");
  CHECK(redis.ask("XINFO STREAM copy") == facts);
  CHECK(redis.ask("EXISTS s") == "0");
}

TEST_CASE("an expired stream leaves neither entries nor a last ID") {
  TestServer redis;
  redis.ask("XADD s 5-1 a 1");
  redis.ask("PEXPIRE s 100");
  redis.backend.idle_ms(200);
  CHECK(redis.ask("XLEN s") == "0");
  CHECK(redis.ask("XADD s MAXLEN 5 1-1 a 2") == "'1-1'");
  CHECK(redis.ask("XRANGE s - +") == "[['1-1', ['a', '2']]]");
}

TEST_CASE("a node without others has a horizon at its own time") {
  TestServer redis;
  CHECK(redis.ask("CRDT.HORIZON") == "'" + std::to_string(redis.backend.time.unix_ms) + "-0'");
}

}  // namespace
}  // namespace starling::test
