// Scans of collections, and the order in which commands answer their elements.
#include "server/resp/values/elements.h"

#include <map>
#include <set>

#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

// A reply of HSCAN, SSCAN or ZSCAN.
struct ScanPage {
  std::string cursor;
  Words elements;  // with their values or scores
};

ScanPage scan_page(TestServer& redis, const Words& command) {
  const std::string bytes = redis.raw(command);
  const std::string cursor = ReplyReader(bytes).read_parts().front();
  const std::string elements = bytes.substr(bytes.find("\r\n*") + 2);
  return {cursor.substr(1, cursor.size() - 2), ReplyReader(elements).read_parts()};
}

// `name` gives the arguments for element i.
void fill_collection(TestServer& redis, const Words& command, int size,
                     const std::function<Words(int)>& name) {
  Words all = command;
  for (int i = 0; i < size; ++i) {
    std::ranges::copy(name(i), std::back_inserter(all));
  }
  REQUIRE(redis.ask(all) == std::to_string(size));
}

Words field_with_value(int i) { return {"f" + std::to_string(i), "v" + std::to_string(i)}; }
Words score_with_member(int i) { return {std::to_string(i % 7), "m" + std::to_string(i)}; }
Words one_text(int i) { return {"t" + std::to_string(i)}; }
Words one_number(int i) { return {std::to_string(i * 37 % 1000)}; }

TEST_CASE("a scan answers a small collection whole, whatever COUNT says") {
  TestServer redis;
  fill_collection(redis, {"HSET", "hash"}, 512, field_with_value);
  fill_collection(redis, {"ZADD", "zset"}, 512, score_with_member);
  fill_collection(redis, {"SADD", "texts"}, 512, one_text);
  fill_collection(redis, {"SADD", "numbers"}, 512, one_number);
  for (const auto& [scan, key, parts] :
       {std::tuple("HSCAN", "hash", 2), std::tuple("ZSCAN", "zset", 2),
        std::tuple("SSCAN", "texts", 1), std::tuple("SSCAN", "numbers", 1)}) {
    CAPTURE(key);
    for (const char* count : {"1", "10", "100000"}) {
      const auto page = scan_page(redis, {scan, key, "0", "COUNT", count});
      CHECK(page.cursor == "0");
      CHECK(page.elements.size() == 512U * parts);
    }
  }
  // One more, and it comes in pages.
  redis.ask("HSET hash one more");
  const auto page = scan_page(redis, {"HSCAN", "hash", "0"});
  CHECK(page.cursor != "0");
  CHECK(page.elements.size() == 20);
}

// phpredis: while ($fields = $redis->hScan('cart', $cursor, 'gift:*')).
TEST_CASE("a program that ends at the first empty page finds all matches in a small hash") {
  TestServer redis;
  fill_collection(redis, {"HSET", "cart"}, 50, field_with_value);
  redis.ask("HSET cart gift:a 1 gift:b 1 gift:c 1 gift:d 1 gift:e 1");
  const auto page = scan_page(redis, {"HSCAN", "cart", "0", "MATCH", "gift:*"});
  CHECK(page.cursor == "0");
  CHECK(page.elements.size() == 10);
}

TEST_CASE("a small collection of large elements comes in pages") {
  TestServer redis;
  const std::string large(100'000, 'x');
  fill_collection(redis, {"HSET", "h"}, 40, [&](int i) { return Words{std::to_string(i), large}; });
  std::set<std::string> names;
  std::string cursor = "0";
  int pages = 0;
  do {
    const auto page = scan_page(redis, {"HSCAN", "h", cursor});
    for (std::size_t i = 0; i < page.elements.size(); i += 2) {
      CHECK(names.insert(page.elements[i]).second);
    }
    cursor = page.cursor;
    ++pages;
  } while (cursor != "0");
  CHECK(pages > 1);
  CHECK(names.size() == 40);
}

TEST_CASE("a scan that began in pages skips nothing when the collection becomes small") {
  for (const int pages_before : {1, 3, 20}) {
    CAPTURE(pages_before);
    TestServer redis;
    fill_collection(redis, {"HSET", "h"}, 600, field_with_value);
    std::set<std::string> met;
    std::string cursor = "0";
    const auto read_page = [&] {
      const auto page = scan_page(redis, {"HSCAN", "h", cursor, "COUNT", "10"});
      for (std::size_t i = 0; i < page.elements.size(); i += 2) {
        met.insert(page.elements[i]);
      }
      cursor = page.cursor;
    };
    for (int i = 0; i < pages_before; ++i) {
      read_page();
      REQUIRE(cursor != "0");
    }
    for (int i = 0; i < 300; ++i) {
      redis.ask("HDEL h f" + std::to_string(i));
    }
    read_page();
    CHECK(cursor == "0");  // all the rest
    for (int i = 300; i < 600; ++i) {
      CHECK_MESSAGE(met.contains("'f" + std::to_string(i) + "'"), i);
    }
  }
}

TEST_CASE("small collections come in the order of Redis") {
  TestServer redis;
  CHECK(redis.ask("SADD s 10 9 -1 100 2") == "5");
  CHECK(redis.ask("SMEMBERS s") == "['-1', '2', '9', '10', '100']");
  CHECK(redis.ask("SSCAN s 0") == "['0', ['-1', '2', '9', '10', '100']]");
  CHECK(redis.ask("SORT s BY nothing") == "['-1', '2', '9', '10', '100']");
  CHECK(redis.ask("HSET h name ann age 7 city rome") == "3");
  CHECK(redis.ask("HGETALL h") == "['name', 'ann', 'age', '7', 'city', 'rome']");
  CHECK(redis.ask("HKEYS h") == "['name', 'age', 'city']");
  CHECK(redis.ask("HSCAN h 0") == "['0', ['name', 'ann', 'age', '7', 'city', 'rome']]");
  CHECK(redis.ask("HSCAN h 0 NOVALUES") == "['0', ['name', 'age', 'city']]");
  CHECK(redis.ask("ZADD z 2 b -1 c 0 a 10 d 0 member:2 0 member:10 0 member:1") == "7");
  CHECK(redis.ask("ZSCAN z 0") ==
        "['0', ['c', '-1', 'a', '0', 'member:1', '0', 'member:10', '0', 'member:2', '0', "
        "'b', '2', 'd', '10']]");
}

TEST_CASE("a hash or a set of integers is in order up to 512 elements") {
  TestServer redis;
  fill_collection(redis, {"HSET", "h"}, 512, field_with_value);
  Words fields;
  for (int i = 0; i < 512; ++i) {
    fields.push_back("'f" + std::to_string(i) + "'");
  }
  CHECK(ReplyReader(redis.raw({"HKEYS", "h"})).read_parts() == fields);
  fill_collection(redis, {"SADD", "s"}, 512, one_number);
  std::set<int> numbers;
  for (int i = 0; i < 512; ++i) {
    numbers.insert(std::stoi(one_number(i).front()));
  }
  Words sorted;
  for (const int number : numbers) {
    sorted.push_back("'" + std::to_string(number) + "'");
  }
  CHECK(ReplyReader(redis.raw({"SMEMBERS", "s"})).read_parts() == sorted);
}

TEST_CASE("fields that were only incremented come in the order of their first increments") {
  TestServer redis;
  for (const char* field : {"sku", "qty", "price", "name", "colour", "qty", "sku"}) {
    redis.ask("HINCRBY cart " + std::string(field) + " 1");
  }
  CHECK(redis.ask("HKEYS cart") == "['sku', 'qty', 'price', 'name', 'colour']");
}

TEST_CASE("a copy of a hash has its fields in the same order") {
  TestServer redis;
  const std::string order = "['sku', 'qty', 'price', 'name', 'colour']";
  CHECK(redis.ask("HSET o sku 1 qty 2 price 3 name 4 colour 5") == "5");
  CHECK(redis.ask("COPY o copy") == "1");
  CHECK(redis.ask("HKEYS copy") == order);
  CHECK(redis.ask("RENAME copy renamed") == "OK");
  CHECK(redis.ask("HKEYS renamed") == order);
}

TEST_CASE("set operations answer integers by value") {
  TestServer redis;
  redis.ask("SADD s 30 4 100 2");
  redis.ask("SADD more 4 30 2 7");
  redis.ask("SADD texts b a");
  CHECK(redis.ask("SUNION s none") == "['2', '4', '30', '100']");
  CHECK(redis.ask("SUNION s more") == "['2', '4', '7', '30', '100']");
  CHECK(redis.ask("SINTER s s") == "['2', '4', '30', '100']");
  CHECK(redis.ask("SINTER s more") == "['2', '4', '30']");
  CHECK(redis.ask("SDIFF s more none") == "['100']");
  CHECK(redis.sorted("SUNION s texts") == Words{"'100'", "'2'", "'30'", "'4'", "'a'", "'b'"});
}

}  // namespace
}  // namespace starling::test
