#include <string>

#include "tests/server/resp/guest.h"

namespace starling::test {
namespace {

// Entries 1-0 to `last`-0, and the group g, which has read nothing.
void fill(TestServer& redis, int last) {
  for (int i = 1; i <= last; ++i) {
    const std::string n = std::to_string(i);
    redis.ask("XADD s " + n + "-0 f " + n);
  }
  CHECK(redis.ask("XGROUP CREATE s g 0") == "OK");
}

TEST_CASE("consumers of a group share its entries, and keep them until XACK") {
  TestServer redis;
  fill(redis, 4);
  CHECK(redis.ask("XREADGROUP GROUP g a COUNT 1 STREAMS s >") == "[['s', [['1-0', ['f', '1']]]]]");
  redis.backend.pass_ms(20);
  CHECK(redis.ask("XREADGROUP GROUP g b COUNT 2 STREAMS s >") ==
        "[['s', [['2-0', ['f', '2']], ['3-0', ['f', '3']]]]]");
  CHECK(redis.ask("XPENDING s g") == "[3, '1-0', '3-0', [['a', '1'], ['b', '2']]]");
  redis.backend.pass_ms(5);
  CHECK(redis.ask("XPENDING s g - + 10") ==
        "[['1-0', 'a', 25, 1], ['2-0', 'b', 5, 1], ['3-0', 'b', 5, 1]]");
  CHECK(redis.ask("XPENDING s g IDLE 10 - + 10") == "[['1-0', 'a', 25, 1]]");
  CHECK(redis.ask("XPENDING s g (2 + 10 b") == "[['3-0', 'b', 5, 1]]");
  CHECK(redis.ask("XACK s g 2-0 2-0 9-0") == "1");
  CHECK(redis.ask("XREADGROUP GROUP g b STREAMS s 0") == "[['s', [['3-0', ['f', '3']]]]]");
  CHECK(redis.ask("XREADGROUP GROUP g c STREAMS s 0") == "[['s', []]]");
  CHECK(redis.ask("XPENDING s g 3 3 1") == "[['3-0', 'b', 0, 2]]");
  CHECK(redis.ask("XREADGROUP GROUP g a NOACK STREAMS s >") == "[['s', [['4-0', ['f', '4']]]]]");
  CHECK(redis.ask("XREADGROUP GROUP g a STREAMS s >") == "nil");
  CHECK(redis.ask("XINFO GROUPS s") ==
        "[['name', 'g', 'consumers', 3, 'pending', 2, 'last-delivered-id', '4-0', 'entries-read', "
        "4, 'lag', 0]]");
  CHECK(redis.ask("XDEL s 3-0") == "1");
  CHECK(redis.ask("XREADGROUP GROUP g b STREAMS s 0") == "[['s', [['3-0', nil]]]]");
  CHECK(redis.ask("XGROUP DELCONSUMER s g b") == "1");
  CHECK(redis.ask("XGROUP DESTROY s g") == "1");
  CHECK(redis.ask("XINFO GROUPS s") == "[]");
}

TEST_CASE("pending entries are claimed") {
  TestServer redis;
  fill(redis, 3);
  redis.ask("XREADGROUP GROUP g a STREAMS s >");
  redis.backend.pass_ms(10);
  CHECK(redis.ask("XCLAIM s g b 50 1-0") == "[]");
  CHECK(redis.ask("XCLAIM s g b 5 1-0 9-0") == "[['1-0', ['f', '1']]]");
  CHECK(redis.ask("XCLAIM s g b 0 1-0 JUSTID") == "['1-0']");
  CHECK(redis.ask("XPENDING s g 1 1 1") == "[['1-0', 'b', 0, 2]]");
  CHECK(redis.ask("XCLAIM s g b 0 1-0 IDLE 5000 RETRYCOUNT 7 JUSTID") == "['1-0']");
  CHECK(redis.ask("XPENDING s g 1 1 1") == "[['1-0', 'b', 5000, 7]]");
  CHECK(redis.ask("XDEL s 2-0") == "1");
  CHECK(redis.ask("XAUTOCLAIM s g c 0 0 COUNT 2") == "['3-0', [['1-0', ['f', '1']]], ['2-0']]");
  CHECK(redis.ask("XAUTOCLAIM s g c 0 3 JUSTID") == "['0-0', ['3-0'], []]");
  CHECK(redis.ask("XACK s g 1-0 3-0") == "2");
  CHECK(redis.ask("XCLAIM s g c 0 1-0") == "[]");
  CHECK(redis.ask("XCLAIM s g c 0 1-0 FORCE") == "[['1-0', ['f', '1']]]");
  CHECK(redis.ask("XPENDING s g") == "[1, '1-0', '1-0', [['c', '1']]]");
  CHECK(redis.ask("XPENDING s g 1 1 1") == "[['1-0', 'c', 0, 2]]");
  redis.ask("XACK s g 1-0");
  CHECK(redis.ask("XPENDING s g") == "[0, nil, nil, nil]");
}

TEST_CASE("the lag of a group is known unless a removal has left a gap") {
  TestServer redis;
  fill(redis, 4);
  const auto lags = [&] {
    std::string text = redis.ask("XINFO GROUPS s");
    std::string lags;
    for (std::size_t at = text.find("'lag', "); at != std::string::npos;
         at = text.find("'lag', ", at + 1)) {
      lags += text.substr(at + 7, text.find(']', at) - at - 7) + " ";
    }
    return lags;
  };
  redis.ask("XGROUP CREATE s h 2");
  redis.ask("XGROUP CREATE s i $");
  CHECK(lags() == "4 nil 0 ");
  redis.ask("XDEL s 1-0");
  CHECK(lags() == "3 2 0 ");
  redis.ask("XDEL s 3-0");
  CHECK(lags() == "nil nil 0 ");
  redis.ask("XTRIM s MAXLEN 0");
  CHECK(lags() == "0 0 0 ");
  redis.ask("XADD s 5-0 a b");
  CHECK(lags() == "1 nil 1 ");
}

TEST_CASE("the lag of a group leaves out entries that were trimmed before it has read them") {
  TestServer redis;
  fill(redis, 10);
  const auto progress = [&] {
    const std::string text = redis.ask("XINFO GROUPS s");
    return text.substr(text.find("'entries-read'"));
  };
  redis.ask("XREADGROUP GROUP g c COUNT 2 STREAMS s >");
  redis.ask("XTRIM s MAXLEN 9");
  CHECK(progress() == "'entries-read', 2, 'lag', 8]]");
  redis.ask("XTRIM s MAXLEN 3");
  CHECK(progress() == "'entries-read', 2, 'lag', 3]]");
  redis.ask("XREADGROUP GROUP g c COUNT 2 STREAMS s >");
  CHECK(progress() == "'entries-read', 9, 'lag', 1]]");
  redis.ask("XREADGROUP GROUP g c STREAMS s >");
  CHECK(progress() == "'entries-read', 10, 'lag', 0]]");
  redis.ask("XADD s 11-0 f v");
  redis.ask("XTRIM s MAXLEN 0");
  CHECK(progress() == "'entries-read', 10, 'lag', 0]]");
}

TEST_CASE(
    "XINFO STREAM FULL shows pending entries of a group that is too long for a short command") {
  for (std::size_t cells = 1; cells < 200; cells += 7) {
    TestServer redis({}, in_small_turns({}, cells));
    fill(redis, 40);
    redis.ask("XREADGROUP GROUP g a COUNT 30 STREAMS s >");
    redis.ask("XREADGROUP GROUP g b STREAMS s >");
    const std::string full = redis.ask("XINFO STREAM s FULL COUNT 1");
    CHECK(full.contains("'pel-count', 40"));
    CHECK(full.contains("['name', 'b', 'seen-time'"));
    CHECK(full.contains("'pel-count', 10, 'pending', [['31-0'"));
  }
}

TEST_CASE("a reader of a group does not disturb WATCH") {
  TestServer redis;
  fill(redis, 2);
  Guest other(redis);
  const auto reads = [&](std::string_view line) {
    redis.ask("WATCH s");
    CHECK(other.sends(line).hears() != "");
    redis.ask("MULTI");
    redis.ask("PING");
    return redis.ask("EXEC");
  };
  CHECK(reads("XREADGROUP GROUP g a COUNT 1 STREAMS s >") == "[PONG]");
  CHECK(reads("XACK s g 1-0") == "[PONG]");
  CHECK(reads("XGROUP CREATE s h 0") == "[PONG]");
  CHECK(reads("XADD s 9-0 f 9") == "nil");
}

TEST_CASE("a consumer waits for entries, and learns that its group is gone") {
  TestServer redis;
  CHECK(redis.ask("XGROUP CREATE s g $ MKSTREAM") == "OK");
  Guest one(redis);
  Guest two(redis);
  const std::string read = "XREADGROUP GROUP g a BLOCK 0 STREAMS s >";
  CHECK(one.sends(read).hears().empty());
  CHECK(two.sends(read).hears().empty());
  CHECK(redis.ask("XADD s 1-0 f 1") == "'1-0'");
  CHECK(one.hears() == "[['s', [['1-0', ['f', '1']]]]]");
  CHECK(two.hears().empty());
  CHECK(redis.ask("XGROUP DESTROY s g") == "1");
  CHECK(two.hears() == "-NOGROUP the consumer group this client was blocked on no longer exists");
  for (const char* line : {"DEL s", "SET s text", "FLUSHALL"}) {
    CAPTURE(line);
    redis.ask("DEL s");
    redis.ask("XGROUP CREATE s g $ MKSTREAM");
    CHECK(one.sends(read).hears().empty());
    redis.ask(line);
    CHECK(one.hears() == "-UNBLOCKED the stream key no longer exists");
  }
}

TEST_CASE("a group that is set back delivers its entries again") {
  TestServer redis;
  fill(redis, 2);
  redis.ask("XREADGROUP GROUP g a STREAMS s >");
  CHECK(redis.ask("XGROUP SETID s g 1") == "OK");
  CHECK(redis.ask("XREADGROUP GROUP g b STREAMS s >") == "[['s', [['2-0', ['f', '2']]]]]");
  CHECK(redis.ask("XPENDING s g - + 9") == "[['1-0', 'a', 0, 1], ['2-0', 'b', 0, 1]]");
  CHECK(redis.ask("XGROUP SETID s g +") == "OK");
  redis.ask("XADD s 3-0 f 3");
  CHECK(redis.ask("XREADGROUP GROUP g b STREAMS s >") == "nil");
}

TEST_CASE("a copy of a stream has its groups") {
  TestServer redis;
  fill(redis, 3);
  redis.ask("XREADGROUP GROUP g a COUNT 2 STREAMS s >");
  CHECK(redis.ask("COPY s t") == "1");
  CHECK(redis.ask("XINFO GROUPS t") == redis.ask("XINFO GROUPS s"));
  CHECK(redis.ask("XPENDING t g - + 9") == redis.ask("XPENDING s g - + 9"));
  CHECK(redis.ask("RENAME s u") == "OK");
  CHECK(redis.ask("XREADGROUP GROUP g a STREAMS u >") == "[['u', [['3-0', ['f', '3']]]]]");
}

TEST_CASE("wrong commands on groups are answered in Redis's words") {
  TestServer redis;
  fill(redis, 1);
  redis.ask("SET text x");
  const std::string no_id = "-ERR Invalid stream ID specified as stream command argument";
  const std::string no_key =
      "-ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
      "use the MKSTREAM option to create an empty stream automatically.";
  CHECK(redis.ask("XGROUP CREATE none g $") == no_key);
  CHECK(redis.ask("XGROUP DESTROY none g") == no_key);
  CHECK(redis.ask("XGROUP CREATE s g 0") == "-BUSYGROUP Consumer Group name already exists");
  CHECK(redis.ask("XGROUP CREATE s h x") == no_id);
  CHECK(redis.ask("XGROUP CREATE s h -") == no_id);
  CHECK(redis.ask("XGROUP CREATE s h 0 ENTRIESREAD -2") ==
        "-ERR value for ENTRIESREAD must be positive or -1");
  CHECK(redis.ask("XGROUP CREATE s h 0 FOO") ==
        "-ERR unknown subcommand or wrong number of arguments for 'CREATE'. Try XGROUP HELP.");
  CHECK(redis.ask("XGROUP CREATE text g 0 MKSTREAM") == wrong_type);
  CHECK(redis.ask("XGROUP SETID s h 0") == "-NOGROUP No such consumer group 'h' for key name 's'");
  const std::string no_group = "-NOGROUP No such key 's' or consumer group 'h'";
  CHECK(redis.ask("XPENDING s h") == no_group);
  CHECK(redis.ask("XCLAIM s h c x 1-0") == no_group);
  CHECK(redis.ask("XAUTOCLAIM s h c 0 0") == no_group);
  CHECK(redis.ask("XREADGROUP GROUP h c STREAMS s >") ==
        no_group + " in XREADGROUP with GROUP option");
  CHECK(redis.ask("XREADGROUP GROUP g c STREAMS s $").starts_with("-ERR The $ ID is meaningless"));
  CHECK(redis.ask("XREADGROUP COUNT 1 STREAMS s s > >") ==
        "-ERR Missing GROUP option for XREADGROUP");
  CHECK(redis.ask("XREAD GROUP g c STREAMS s 0") ==
        "-ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.");
  CHECK(redis.ask("XACK s h x") == "0");
  CHECK(redis.ask("XACK s g x") == no_id);
  CHECK(redis.ask("XCLAIM s g c x 1-0") == "-ERR Invalid min-idle-time argument for XCLAIM");
  CHECK(redis.ask("XCLAIM s g c 0 1-0 TIME x") == "-ERR Invalid TIME option argument for XCLAIM");
  CHECK(redis.ask("XCLAIM s g c 0 1-0 FOO") == "-ERR Unrecognized XCLAIM option 'FOO'");
  CHECK(redis.ask("XAUTOCLAIM s g c 0 0 COUNT 0") == "-ERR COUNT must be > 0");
  CHECK(redis.ask("XPENDING s g - +") == "-ERR syntax error");
  CHECK(redis.ask("XINFO CONSUMERS s h") == "-NOGROUP No such consumer group 'h' for key name 's'");
}

}  // namespace
}  // namespace starling::test
