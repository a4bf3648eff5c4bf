// Commands that wait for the index of a large object (decision 0058).
#include <string>
#include <string_view>

#include "tests/server/resp/guest.h"

namespace starling::test {
namespace {

// The sorted set `z` has the members 1 to 3,000, and no index yet.
struct LargeSortedSet {
  LargeSortedSet() {
    for (int i = 1; i <= 3000; ++i) {
      redis.ask({"ZADD", "z", std::to_string(i), std::to_string(i)});
    }
  }
  int long_commands = 0;
  TestServer redis{{}, counting_long_commands(long_commands)};
  Guest reader{redis};
  Guest other{redis};
};

TEST_CASE_FIXTURE(LargeSortedSet, "others write a sorted set while a command waits for its index") {
  std::string_view wanted;
  SUBCASE("a read") {
    reader.sends("ZRANGE z 0 0");
    wanted = "['new']";
  }
  SUBCASE("a blocking pop") {
    reader.sends("BZPOPMIN z 0");
    wanted = "['z', 'new', '0']";
  }
  SUBCASE("a script") {
    reader.sends("EVAL return{redis.call('INCR','n'),redis.call('ZPOPMIN','z')} 0");
    wanted = "[1, ['new', '0']]";
  }
  SUBCASE("a transaction") {
    reader.sends_at_once({"MULTI", "INCR n", "ZPOPMIN z"}).hears();
    reader.sends("EXEC");
    wanted = "[1, ['new', '0']]";
  }
  CHECK(reader.has_heard().empty());
  CHECK(other.sends("ZADD z 0 new").has_heard() == "1");
  CHECK(other.sends("GET n").has_heard() == "nil");
  CHECK(other.sends("CLIENT UNBLOCK " + reader.id()).has_heard() == "0");  // it is not in line
  CHECK(reader.hears() == wanted);
  CHECK(long_commands == 0);
}

TEST_CASE_FIXTURE(LargeSortedSet, "a write during the backfill of an EXEC counts for WATCH") {
  reader.sends_at_once({"WATCH z", "MULTI", "PUBLISH news x", "ZPOPMIN z"}).hears();
  Guest subscriber(redis);
  subscriber.sends("SUBSCRIBE news").hears();
  reader.sends("EXEC");
  other.sends("ZADD z 0 new");
  CHECK(reader.hears() == "nil");
  CHECK(subscriber.hears().empty());
}

TEST_CASE_FIXTURE(LargeSortedSet, "a blocking pop waits on if its key goes during the backfill") {
  reader.sends("BZPOPMIN z 0");
  CHECK(other.sends("DEL z").has_heard() == "1");
  CHECK(reader.hears().empty());
  other.sends("ZADD z 7 late");
  CHECK(reader.hears() == "['z', 'late', '7']");
}

TEST_CASE_FIXTURE(LargeSortedSet, "a client in line gets its element after the backfill") {
  CHECK(reader.sends("BZPOPMAX copy 0").hears().empty());
  CHECK(redis.ask("COPY z copy") == "1");
  CHECK(reader.hears() == "['copy', '3000', '3000']");
}

TEST_CASE_FIXTURE(LargeSortedSet, "an EXEC that cannot run twice builds the index itself") {
  reader.sends_at_once({"MULTI", "CLIENT SETNAME x", "ZRANGE z 0 0"}).hears();
  CHECK(reader.sends("EXEC").has_heard() == "[OK, ['1']]");
}

TEST_CASE("a command that has to pass very many removed elements is a long one") {
  int long_commands = 0;
  TestServer redis({}, counting_long_commands(long_commands));
  const auto for_all_members = [&](const std::string& command) {
    for (int i = 0; i < 30'000; ++i) {
      redis.ask({command, "s", std::to_string(i)});
    }
  };
  for_all_members("SADD");
  redis.ask("SADD s left");
  redis.ask("SAVE");
  for_all_members("SREM");
  long_commands = 0;
  CHECK(redis.ask("SMEMBERS s") == "['left']");
  CHECK(long_commands == 1);
}

}  // namespace
}  // namespace starling::test
