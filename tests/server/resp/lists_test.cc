#include <algorithm>
#include <deque>
#include <random>

#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

TEST_CASE("a list grows and shrinks at both ends") {
  TestServer redis;
  CHECK(redis.ask("RPUSH l b c") == "2");
  CHECK(redis.ask("LPUSH l a z") == "4");
  CHECK(redis.ask("LRANGE l 0 -1") == "['z', 'a', 'b', 'c']");
  CHECK(redis.ask("LLEN l") == "4");
  CHECK(redis.ask("TYPE l") == "list");
  CHECK(redis.ask("OBJECT ENCODING l") == "'quicklist'");
  CHECK(redis.ask("LPOP l") == "'z'");
  CHECK(redis.ask("RPOP l 2") == "['c', 'b']");
  CHECK(redis.ask("LPOP l 0") == "[]");
  CHECK(redis.ask("LPOP l 9") == "['a']");
  CHECK(redis.ask("LPOP l") == "nil");
  CHECK(redis.ask("EXISTS l") == "0");
  CHECK(redis.ask("LPUSHX l a") == "0");
  CHECK(redis.ask("RPUSHX l a") == "0");
  CHECK(redis.ask("SADD s a") == "1");
  CHECK(redis.ask("LPUSH s a") == wrong_type);
  CHECK(redis.ask("LRANGE s 0 -1") == wrong_type);
}

TEST_CASE("elements are found by number and by value") {
  TestServer redis;
  redis.ask("RPUSH l a b c b a b");
  CHECK(redis.ask("LINDEX l 1") == "'b'");
  CHECK(redis.ask("LINDEX l -2") == "'a'");
  CHECK(redis.ask("LINDEX l 6") == "nil");
  CHECK(redis.ask("LRANGE l 1 2") == "['b', 'c']");
  CHECK(redis.ask("LRANGE l -2 9") == "['a', 'b']");
  CHECK(redis.ask("LRANGE l 3 2") == "[]");
  CHECK(redis.ask("LPOS l b") == "1");
  CHECK(redis.ask("LPOS l b RANK 2") == "3");
  CHECK(redis.ask("LPOS l b RANK -1") == "5");
  CHECK(redis.ask("LPOS l b COUNT 0") == "[1, 3, 5]");
  CHECK(redis.ask("LPOS l b COUNT 2 RANK -2") == "[3, 1]");
  CHECK(redis.ask("LPOS l c MAXLEN 2") == "nil");
  CHECK(redis.ask("LPOS l a RANK -1 MAXLEN 1") == "nil");
  CHECK(redis.ask("LPOS l x COUNT 1") == "[]");
}

TEST_CASE("elements are replaced, inserted and removed in place") {
  TestServer redis;
  redis.ask("RPUSH l a b c");
  CHECK(redis.ask("LSET l 1 B") == "OK");
  CHECK(redis.ask("LSET l 3 x") == "-ERR index out of range");
  CHECK(redis.ask("LSET none 0 x") == "-ERR no such key");
  CHECK(redis.ask("LINSERT l BEFORE B x") == "4");
  CHECK(redis.ask("LINSERT l AFTER B y") == "5");
  CHECK(redis.ask("LINSERT l BEFORE a w") == "6");
  CHECK(redis.ask("LINSERT l AFTER c z") == "7");
  CHECK(redis.ask("LINSERT l AFTER none x") == "-1");
  CHECK(redis.ask("LINSERT none AFTER a x") == "0");
  CHECK(redis.ask("LRANGE l 0 -1") == "['w', 'a', 'x', 'B', 'y', 'c', 'z']");
  redis.ask("RPUSH l a x a");
  CHECK(redis.ask("LREM l -1 a") == "1");
  CHECK(redis.ask("LREM l 1 x") == "1");
  CHECK(redis.ask("LREM l 0 none") == "0");
  CHECK(redis.ask("LRANGE l 0 -1") == "['w', 'a', 'B', 'y', 'c', 'z', 'a', 'x']");
  CHECK(redis.ask("LTRIM l 1 -3") == "OK");
  CHECK(redis.ask("LRANGE l 0 -1") == "['a', 'B', 'y', 'c', 'z']");
  CHECK(redis.ask("LTRIM l 5 9") == "OK");
  CHECK(redis.ask("EXISTS l") == "0");
}

TEST_CASE("elements move between lists and within one, whose deadline stays") {
  TestServer redis;
  redis.ask("RPUSH a 1 2 3");
  CHECK(redis.ask("LMOVE a b LEFT RIGHT") == "'1'");
  CHECK(redis.ask("RPOPLPUSH a b") == "'3'");
  CHECK(redis.ask("LRANGE b 0 -1") == "['3', '1']");
  CHECK(redis.ask("EXPIRE a 100") == "1");
  CHECK(redis.ask("RPOPLPUSH a a") == "'2'");
  CHECK(redis.ask("LRANGE a 0 -1") == "['2']");
  CHECK(redis.ask("TTL a") == "100");
  CHECK(redis.ask("LMOVE b b LEFT RIGHT") == "'3'");
  CHECK(redis.ask("LMOVE b b RIGHT RIGHT") == "'3'");
  CHECK(redis.ask("LRANGE b 0 -1") == "['1', '3']");
  CHECK(redis.ask("LMOVE none b LEFT LEFT") == "nil");
  CHECK(redis.ask("LMOVE a b LEFT UP") == "-ERR syntax error");
  CHECK(redis.ask("SET s v") == "OK");
  CHECK(redis.ask("LMOVE b s LEFT LEFT") == wrong_type);
  CHECK(redis.ask("LLEN b") == "2");
  CHECK(redis.ask("LMPOP 3 none b a RIGHT COUNT 5") == "['b', ['3', '1']]");
  CHECK(redis.ask("LMPOP 2 none b LEFT") == "nil");
}

TEST_CASE("lists are copied, renamed and found by type") {
  TestServer redis;
  redis.ask("RPUSH l a b a");
  CHECK(redis.ask("COPY l m") == "1");
  CHECK(redis.ask("RENAME l n") == "OK");
  CHECK(redis.ask("LRANGE m 0 -1") == "['a', 'b', 'a']");
  CHECK(redis.ask("LRANGE n 0 -1") == "['a', 'b', 'a']");
  CHECK(redis.ask("SCAN 0 TYPE list COUNT 100").find("'m'") != std::string::npos);
  CHECK(redis.ask("CRDT.WHY n").find("Element 2 is") != std::string::npos);
}

TEST_CASE("within a transaction a list is what its commands have made of it") {
  TestServer redis;
  redis.ask("RPUSH l a b c");
  redis.ask("MULTI");
  for (const char* line : {"LPOP l", "RPUSH l d", "LPUSH l x", "LINDEX l 0", "LRANGE l 0 -1",
                           "DEL l", "RPUSH l e", "LPUSH l f", "LRANGE l 0 -1", "LLEN l"}) {
    CHECK(redis.ask(line) == "QUEUED");
  }
  CHECK(redis.ask("EXEC") == "['a', 3, 4, 'x', ['x', 'b', 'c', 'd'], 1, 1, 2, ['f', 'e'], 2]");
  CHECK(redis.ask("LRANGE l 0 -1") == "['f', 'e']");
}

TEST_CASE("a search from the right end of a long list reads only up to its match") {
  int long_commands = 0;
  TestServer redis({}, counting_long_commands(long_commands));
  for (int part = 0; part < 10; ++part) {
    Words push{"RPUSH", "l"};
    for (int i = 0; i < 1000; ++i) {
      push.push_back("v" + std::to_string(i));
    }
    redis.ask(push);
  }
  CHECK(redis.ask("LPOS l v990 RANK -1") == "9990");
  CHECK(redis.ask("LREM l -1 v991") == "1");
  CHECK(long_commands == 0);
  CHECK(redis.ask("LPOS l v990 RANK -2 COUNT 0 MAXLEN 2500") == "[8990, 7990]");
  CHECK(redis.ask("LPOS l v990 RANK -1 COUNT 3") == "[9990, 8990, 7990]");
  CHECK(redis.ask("LPOS l v0 RANK -10") == "0");
  CHECK(redis.ask("LREM l -9 v990") == "9");
  CHECK(redis.ask("LPOS l v990 COUNT 0") == "[990]");
}

// Compares a list with a std::deque, with checkpoints and evictions in between. The list is long
// enough for a position index.
TEST_CASE("a list does what a deque does") {
  for (const bool small_memory : {false, true}) {
    replica::Config config;
    config.memory_bytes = small_memory ? 64u << 10 : 16u << 20;
    TestServer redis(config);
    std::deque<std::string> list;
    std::mt19937 random(small_memory ? 1 : 2);
    const auto number = [&](std::size_t below) { return random() % below; };
    for (int step = 0; step < 2500; ++step) {
      const std::string value = "v" + std::to_string(number(60));
      const std::size_t dice = number(40);
      if (dice < 18) {
        const bool left = number(2) == 0;
        left ? list.push_front(value) : list.push_back(value);
        REQUIRE(redis.ask((left ? "LPUSH l " : "RPUSH l ") + value) == std::to_string(list.size()));
      } else if (dice < 28 && !list.empty()) {
        const bool left = number(2) == 0;
        const std::string wanted = left ? list.front() : list.back();
        left ? list.pop_front() : list.pop_back();
        REQUIRE(redis.ask(left ? "LPOP l" : "RPOP l") == "'" + wanted + "'");
      } else if (dice < 32 && !list.empty()) {
        const std::size_t at = number(list.size());
        REQUIRE(redis.ask("LINDEX l " + std::to_string(at)) == "'" + list[at] + "'");
        list[at] = value;
        REQUIRE(redis.ask("LSET l " + std::to_string(at) + " " + value) == "OK");
      } else if (dice < 36) {
        const auto pivot = std::ranges::find(list, value);
        const bool found = pivot != list.end();
        if (found) {
          list.insert(pivot, "new");
        }
        REQUIRE(redis.ask("LINSERT l BEFORE " + value + " new") ==
                std::to_string(found          ? static_cast<int>(list.size())
                               : list.empty() ? 0
                                              : -1));
      } else if (dice == 36) {
        const auto removals = std::erase(list, value);
        REQUIRE(redis.ask("LREM l 0 " + value) == std::to_string(removals));
      } else if (dice == 39) {
        const auto last = std::find(list.rbegin(), list.rend(), value);
        const bool found = last != list.rend();
        REQUIRE(redis.ask("LPOS l " + value + " RANK -1") ==
                (found ? std::to_string(list.rend() - last - 1) : "nil"));
        REQUIRE(redis.ask("LREM l -1 " + value) == (found ? "1" : "0"));
        if (found) {
          list.erase(std::next(last).base());
        }
      } else if (dice == 37 && step % 8 == 0) {
        redis.backend.pass_ms(61'000);
      } else if (dice == 38 && step % 16 == 0 && !list.empty()) {
        const std::size_t new_size = list.size() * 3 / 4 + 1;
        REQUIRE(redis.ask("LTRIM l 0 " + std::to_string(new_size - 1)) == "OK");
        list.resize(std::min(list.size(), new_size));
      }
      if (step % 100 == 0) {
        std::string all = "[";
        for (const std::string& one : list) {
          all += (all.size() > 1 ? ", '" : "'") + one + "'";
        }
        REQUIRE(redis.ask("LRANGE l 0 -1") == all + "]");
      }
    }
    CHECK(list.size() > 200);
  }
}

}  // namespace
}  // namespace starling::test
