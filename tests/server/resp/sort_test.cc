#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

TEST_CASE("elements are sorted as numbers or as text, and a part of them is shown") {
  TestServer redis;
  redis.ask("RPUSH l 3 1 2 10");
  CHECK(redis.ask("SORT l") == "['1', '2', '3', '10']");
  CHECK(redis.ask("SORT l ALPHA DESC") == "['3', '2', '10', '1']");
  CHECK(redis.ask("SORT l LIMIT 1 2") == "['2', '3']");
  CHECK(redis.ask("SORT l LIMIT 2 -5") == "['3', '10']");
  CHECK(redis.ask("SORT l BY nothing DESC LIMIT 1 2") == "['2', '1']");
  CHECK(redis.ask("SORT none") == "[]");
  redis.ask("RPUSH words a b");
  CHECK(redis.ask("SORT words") == "-ERR One or more scores can't be converted into double");
  redis.ask("HSET h f v");
  CHECK(redis.ask("SORT h") == wrong_type);
}

TEST_CASE("other keys say what elements weigh and what is shown of them") {
  TestServer redis;
  redis.ask("SADD users ann bob cyd");
  redis.ask("MSET age_ann 31 age_bob 9 age_cyd 22");
  redis.ask("HSET user_bob town Rome");
  CHECK(redis.ask("SORT users BY age_* GET # GET user_*->town LIMIT 0 2") ==
        "['bob', 'Rome', 'cyd', nil]");
  redis.ask("INCRBY age_bob 60");
  CHECK(redis.ask("SORT_RO users BY age_* DESC") == "['bob', 'ann', 'cyd']");
  CHECK(redis.ask("SORT users BY user_*->town ALPHA DESC LIMIT 0 1") == "['bob']");
  CHECK(redis.ask("SORT_RO users ALPHA STORE list") == "-ERR syntax error");
}

TEST_CASE("the result is stored as a list in place of what was there, the source included") {
  TestServer redis;
  redis.ask("ZADD z 3 a 1 b 2 c");
  CHECK(redis.ask("SORT z BY nothing STORE z") == "3");
  CHECK(redis.ask("LRANGE z 0 -1") == "['b', 'c', 'a']");
  CHECK(redis.ask("SORT z ALPHA GET none_* GET # LIMIT 0 1 STORE z") == "2");
  CHECK(redis.ask("LRANGE z 0 -1") == "['', 'a']");
  CHECK(redis.ask("SORT none STORE z") == "0");
  CHECK(redis.ask("EXISTS z") == "0");
  CHECK(redis.ask("COMMAND GETKEYS SORT k BY store GET store STORE x STORE y") == "['k', 'y']");
}

}  // namespace
}  // namespace starling::test
