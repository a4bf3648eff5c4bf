// The stream of changes of a Redis, and the slots of a cluster.
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "client/kvctl/redis/redis_cluster.h"
#include "client/kvctl/redis/replication/change.h"
#include "client/kvctl/redis/replication/command_parser.h"

namespace starling::migration {
namespace {

using Words = std::vector<std::string>;

TEST_CASE("commands are read the same however their bytes come") {
  const std::string stream =
      "\n*1\r\n$4\r\nPING\r\n#TS:1700000000\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4\r\na\r\nb\r\n\n";
  for (std::size_t step = 1; step <= stream.size(); ++step) {
    CAPTURE(step);
    CommandParser parser;
    std::vector<Words> found;
    for (std::size_t at = 0; at < stream.size(); at += step) {
      parser.feed(std::string_view(stream).substr(at, step));
      auto words = parser.next();
      for (; words && *words; words = parser.next()) {
        found.push_back(std::move(**words));
      }
      REQUIRE(words);
    }
    CHECK(found == std::vector<Words>{{"PING"}, {"SET", "k", "a\r\nb"}});
    CHECK(parser.position() == stream.size());
    CHECK_FALSE(parser.is_inside());
  }
}

TEST_CASE("bytes that are no commands are refused at once") {
  for (const std::string_view wrong :
       {"SET k v\r\n", "*x\r\n", "*1\r\n+OK\r\n", "*0\r\n", "*1\r\n$-1\r\n",
        "*1\r\n$99999999999\r\n", "*99999999999999999999999999"}) {
    CAPTURE(wrong);
    CommandParser parser;
    parser.feed(wrong);
    CHECK_FALSE(parser.next());
  }
  CommandParser parser;
  parser.feed("*2\r\n$3\r\nDEL");
  CHECK_FALSE(parser.next()->has_value());
  CHECK(parser.is_inside());
}

TEST_CASE("the keys of a change are found among its words") {
  using Places = std::vector<std::size_t>;
  CHECK(keys_of_change({"set", "k", "v"}) == Places{1});
  CHECK(keys_of_change({"DEL", "a", "b"}) == Places{1, 2});
  CHECK(keys_of_change({"MSET", "a", "1", "b", "2"}) == Places{1, 3});
  CHECK(keys_of_change({"LMOVE", "a", "b", "LEFT", "LEFT"}) == Places{1, 2});
  CHECK(keys_of_change({"BITOP", "AND", "to", "a", "b"}) == Places{2, 3, 4});
  CHECK(keys_of_change({"ZUNIONSTORE", "to", "2", "a", "b", "WEIGHTS", "1", "2"}) ==
        Places{1, 3, 4});
  CHECK(keys_of_change({"XGROUP", "CREATE", "s", "g", "0"}) == Places{2});
  CHECK(keys_of_change({"SET"}).empty());
  CHECK(kind_of_change({"flushall"}) == ChangeKind::flush_all);
  CHECK(kind_of_change({"LPUSH"}) == ChangeKind::data);
  CHECK(kind_of_change({"cluster", "flushslot", "7"}) == ChangeKind::flush_slots);
  CHECK(keys_of_change({"MSETEX", "2", "a", "1", "b", "2", "PXAT", "9"}) == Places{2, 4});
}

TEST_CASE("the uses of a change tell which keys get a new value, and which keys it depends on") {
  using Kind = KeyUse::Kind;
  using Uses = std::vector<KeyUse>;
  CHECK(uses_of_change({"incr", "k"}, 3) == Uses{{3, 1, Kind::changes}});
  CHECK(uses_of_change({"SET", "k", "v"}, 0) == Uses{{0, 1, Kind::replaces}});
  CHECK(uses_of_change({"SET", "k", "v", "KEEPTTL"}, 0) == Uses{{0, 1, Kind::changes}});
  CHECK(uses_of_change({"RENAME", "a", "b"}, 0) ==
        Uses{{0, 1, Kind::moves}, {0, 2, Kind::replaces}});
  CHECK(uses_of_change({"SUNIONSTORE", "to", "a", "b"}, 0) ==
        Uses{{0, 1, Kind::replaces}, {0, 2, Kind::reads}, {0, 3, Kind::reads}});
  CHECK(uses_of_change({"MOVE", "k", "7"}, 2) == Uses{{2, 1, Kind::moves}, {7, 1, Kind::replaces}});
  CHECK(uses_of_change({"DEL", "a", "b"}, 0) == Uses{{0, 1, Kind::removes}, {0, 2, Kind::removes}});
  CHECK(uses_of_change({"COPY", "a", "b", "REPLACE", "db", "7"}, 2) ==
        Uses{{2, 1, Kind::reads}, {7, 2, Kind::replaces}});
  CHECK(uses_of_change({"SORT", "l", "BY", "w_*", "GET", "#", "STORE", "to"}, 0) ==
        Uses{{0, 1, Kind::reads}, {0, 3, Kind::reads, true}, {0, 7, Kind::replaces}});
  CHECK(uses_of_change({"GEORADIUS", "g", "1", "2", "3", "km", "STOREDIST", "to"}, 0) ==
        Uses{{0, 1, Kind::reads}, {0, 7, Kind::replaces}});
  CHECK(uses_of_change({"DEL"}, 0).empty());
}

TEST_CASE("a key has the slot that Redis gives it") {
  CHECK(resp::key_slot("123456789") == 0x31C3 % cluster_slots);
  CHECK(resp::key_slot("foo") == 12'182);
  CHECK(resp::key_slot("{user1000}.following") == resp::key_slot("user1000"));
  CHECK(resp::key_slot("foo{}{bar}") != resp::key_slot("bar"));
  CHECK(resp::key_slot("foo{{bar}}zap") == resp::key_slot("{bar"));
}

TEST_CASE("a redirection without a host means the node that answered") {
  const RedisReply moved{.kind = RedisReply::Kind::error, .text = "MOVED 3999 :6381"};
  const auto redirect = redirect_of(moved, "10.0.0.1:6379");
  REQUIRE(redirect);
  CHECK(redirect->address == "10.0.0.1:6381");
  CHECK(redirect->slot == 3999);
  CHECK_FALSE(redirect->asks);
  CHECK_FALSE(redirect_of({.kind = RedisReply::Kind::error, .text = "MOVED 99999 a:1"}, "b:1"));
  CHECK_FALSE(redirect_of({.kind = RedisReply::Kind::text, .text = "MOVED 1 a:1"}, "b:1"));
}

}  // namespace
}  // namespace starling::migration
