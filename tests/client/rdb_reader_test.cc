// Dump files of Redis that are built byte by byte. tests/e2e/migration_scenarios.py reads files
// that redis-server has written.
#include "client/kvctl/redis/replication/rdb_reader.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "wire/rdb/packed_values.h"

namespace starling::migration {
namespace {

using Texts = std::vector<std::string>;
using rdb::Items;
using rdb::read_intset;
using rdb::read_listpack;
using rdb::read_lzf;
using rdb::read_stream_node;
using rdb::read_ziplist;
using rdb::read_zipmap;

std::string bytes(std::initializer_list<int> numbers) {
  std::string out;
  for (const int number : numbers) {
    out += static_cast<char>(number);
  }
  return out;
}
std::string text(std::string_view text) {
  return static_cast<char>(text.size()) + std::string(text);
}
const std::string no_checksum(8, '\0');
std::string file(const std::string& values, const std::string& checksum = no_checksum) {
  return "REDIS0010" + values + '\xFF' + checksum;
}

struct Dump {
  std::vector<RedisPart> parts;
  RdbSummary summary;
  std::string error;
};
Dump read(std::string_view file, std::int64_t now_ms = 0, std::size_t step = 1u << 20) {
  Dump dump;
  auto summary = read_rdb(
      [&](char* to, std::size_t size) {
        const std::size_t part = std::min({size, step, file.size()});
        file.copy(to, part);
        file.remove_prefix(part);
        return part;
      },
      {.now_ms = now_ms},
      [&](RedisPart part) {
        dump.parts.push_back(std::move(part));
        return true;
      });
  summary ? void(dump.summary = std::move(*summary)) : void(dump.error = summary.error().message);
  return dump;
}

const std::string three_keys = file(
    bytes({0xFE, 2, 0}) + text("k") + text("value") +  // SELECT 2
    bytes({0xFC, 0x10, 0x27, 0, 0, 0, 0, 0, 0, 1}) + text("l") + bytes({2, 0xC0, 0xFF}) +  // 10 s
    text("b") + bytes({4}) + text("h") + bytes({1}) + text("f") + text("x"));

TEST_CASE("a file is read the same however its bytes come") {
  for (std::size_t step : {1, 2, 7, 1000}) {
    const Dump dump = read(three_keys, 0, step);
    REQUIRE(dump.error == "");
    REQUIRE(dump.parts.size() == 3);
    CHECK(dump.parts[0].items == Texts{"value"});
    CHECK(dump.parts[0].db == 2);
    CHECK(dump.parts[1].items == Texts{"-1", "b"});
    CHECK(dump.parts[1].expires_at_ms == 10'000);
    CHECK(dump.parts[2].items == Texts{"f", "x"});
    CHECK_FALSE(dump.parts[2].expires_at_ms.has_value());
    CHECK(dump.summary.keys == 3);
  }
}

TEST_CASE("a file that ends anywhere too early is refused") {
  for (std::size_t size = 0; size < three_keys.size(); ++size) {
    CAPTURE(size);
    CHECK(read(three_keys.substr(0, size)).error != "");
  }
  CHECK(read(three_keys + "x").error.find("follows the end") != std::string::npos);
}

TEST_CASE("a checksum is checked where there is one") {
  const std::string wrong = file("", "12345678");
  CHECK(read(wrong).error.find("checksum") != std::string::npos);
  CHECK(read(file("")).error.empty());
  CHECK(read(file("")).summary.checksum != 0);  // a journal tells files apart by it
}

TEST_CASE("keys whose time is over are counted, not taken") {
  const Dump dump = read(three_keys, 10'000);
  CHECK(dump.parts.size() == 2);
  CHECK(dump.summary.expired == 1);
}

// A listpack of small numbers and short texts. A number is one character below 32.
std::string listpack(const Texts& items) {
  std::string out;
  for (const std::string& item : items) {
    const bool is_number = item.size() == 1 && item[0] < 32;
    out += is_number ? item : static_cast<char>(0x80 + item.size()) + item;
    out += static_cast<char>(is_number ? 1 : 1 + item.size());
  }
  const std::size_t size = out.size() + 7;
  return bytes({static_cast<int>(size), 0, 0, 0, static_cast<int>(items.size()), 0}) + out + '\xFF';
}

const std::string first_id = std::string(7, '\0') + '\5' + std::string(7, '\0') + '\1';  // 5-1
const std::string stream_node = listpack({"\2",
                                          "\1",
                                          "\1",
                                          "f",
                                          std::string(1, '\0'),  // the names of the first entry
                                          "\2",
                                          std::string(1, '\0'),
                                          std::string(1, '\0'),
                                          "v",
                                          "\4",  // 5-1, with the same names
                                          "\3",
                                          std::string(1, '\0'),
                                          "\1",
                                          "gone",
                                          "\4",  // 5-2, deleted
                                          std::string(1, '\0'),
                                          "\2",
                                          "\3",
                                          "\1",
                                          "g",
                                          "w",
                                          "\6"});  // 7-4, with its own names

TEST_CASE("the entries of a stream are read with their IDs") {
  const Texts entries{"5-1", "2", "f", "v", "7-4", "2", "g", "w"};
  CHECK(read_stream_node(first_id, stream_node) == entries);
  CHECK_FALSE(read_stream_node("5-1", stream_node).has_value());
  for (std::size_t size = 0; size < stream_node.size(); ++size) {
    CHECK_FALSE(read_stream_node(first_id, stream_node.substr(0, size)).has_value());
  }
  CHECK_FALSE(read_stream_node(first_id, listpack({"\1", "\1", "\x9", "f"})).has_value());
}

TEST_CASE("a stream comes with its last ID and its consumer groups") {
  const std::string stream =
      bytes({19}) + text("s") + bytes({1}) + text(first_id) + text(stream_node) +
      bytes({2, 7, 4, 5, 1, 5, 2, 3}) +  // entries, last, first, deleted, added
      bytes({1}) + text("group") + bytes({7, 4, 2}) + bytes({1}) + first_id +
      bytes({9, 0, 0, 0, 0, 0, 0, 0, 3}) + bytes({1}) + text("consumer") + std::string(8, 't') +
      bytes({1}) + first_id;
  const Dump dump = read(file(stream + bytes({0}) + text("k") + text("v")));
  REQUIRE(dump.error == "");
  REQUIRE(dump.parts.size() == 3);
  CHECK(dump.parts[0].items.front() == "5-1");
  CHECK(dump.parts[1].first == false);
  CHECK(
      dump.parts[1].commands ==
      std::vector<Texts>{{"XSETID", "s", "7-4", "ENTRIESADDED", "3", "MAXDELETEDID", "5-2"},
                         {"XGROUP", "CREATE", "s", "group", "7-4", "MKSTREAM", "ENTRIESREAD", "2"},
                         {"XGROUP", "CREATECONSUMER", "s", "group", "consumer"},
                         {"XCLAIM", "s", "group", "consumer", "0", "5-1", "TIME", "9", "RETRYCOUNT",
                          "3", "FORCE", "JUSTID"}});
  CHECK(dump.parts[2].items == Texts{"v"});
  CHECK(dump.summary.left_out.empty());
}

TEST_CASE("values of modules are read over and named, and function libraries are kept") {
  // The ID has nine letters of six bits, here "vectorset", and ten bits for a version.
  const std::string id = bytes({0x81, 0xBD, 0xE7, 0x2D, 0xA2, 0xBB, 0x1E, 0xB4, 0x01});
  const std::string module = bytes({7}) + text("m") + id +
                             bytes({1, 7, 4, 0, 0, 0, 0, 0, 0, 0, 0, 5}) + text("x") + bytes({0});
  const Dump dump =
      read(file(bytes({0xF5}) + text("code") + module + bytes({0}) + text("k") + text("v")));
  REQUIRE(dump.error == "");
  REQUIRE(dump.parts.size() == 1);
  const auto& kinds = dump.summary.left_out.kinds();
  CHECK(dump.summary.libraries == Texts{"code"});
  CHECK(kinds.at("value of the module vectorset").examples == Texts{"m"});
}

TEST_CASE("a value of RedisJSON is its text, unless its encoding is a tree") {
  const auto document = [](const std::string& key, int version, const std::string& values) {
    return bytes({7}) + text(key) +
           bytes({0x81, 0x45, 0xE2, 0x52, 0x38, 0xDF, 0x91, 0x2C, version}) + values + bytes({0});
  };
  const Dump dump =
      read(file(document("new", 3, bytes({5}) + text("[3]")) + document("tree", 0, bytes({2, 1})) +
                document("indexed", 2, bytes({5}) + text("[2]") + bytes({2, 0}))));
  REQUIRE(dump.error == "");
  REQUIRE(dump.parts.size() == 2);
  CHECK(dump.parts[0].type == RedisType::json);
  CHECK(dump.parts[0].items == Texts{"[3]"});
  CHECK(dump.parts[1].items == Texts{"[2]"});
  CHECK(dump.summary.left_out.kinds().at("JSON document in version 0 of its encoding").examples ==
        Texts{"tree"});
  CHECK(read(file(document("k", 3, bytes({2, 1})))).error.contains("does not begin with its text"));
}

TEST_CASE("keys of slots that were on their way to the server are left out and named") {
  const std::string keys = bytes({0}) + text("b") + text("v") + bytes({0}) + text("k") + text("v");
  const std::string of_redis =
      bytes({0xFA}) + text("cluster-asm-task") + text("id:from:to:import:connecting:5-5 3300-3301");
  const std::string of_valkey = bytes({0xF3}) + text("name") + bytes({1, 0x4C, 0xE4, 0x4C, 0xE5});
  for (const std::string& whole :
       {file(of_redis + keys), "VALKEY080" + file(of_valkey + keys).substr(9)}) {
    const Dump dump = read(whole);
    REQUIRE(dump.error == "");
    REQUIRE(dump.parts.size() == 1);
    CHECK(dump.parts[0].key == "k");
    REQUIRE(dump.summary.left_out.count() == 1);
    CHECK(dump.summary.left_out.kinds().begin()->second.examples == Texts{"b"});  // slot 3300
  }
}

using Deadlines = std::vector<std::int64_t>;

TEST_CASE("fields of a hash keep their deadlines, in the form of each server") {
  const std::string earliest = bytes({0x10, 0x27, 0, 0, 0, 0, 0, 0});  // 10 s
  const std::string of_redis = bytes({24}) + text("h") + earliest + bytes({3}) + bytes({0}) +
                               text("f") + text("x") + bytes({1}) + text("g") + text("y") +
                               bytes({2}) + text("i") + text("z");
  const Dump redis = read(file(of_redis));
  REQUIRE(redis.error == "");
  REQUIRE(redis.parts.size() == 1);
  CHECK(redis.parts[0].items == Texts{"f", "x", "g", "y", "i", "z"});
  CHECK(redis.parts[0].field_deadlines == Deadlines{0, 10'000, 10'001});

  const std::string packed = listpack({"f", "x", "\x1F", "g", "y", std::string(1, '\0')});
  const Dump small = read(file(bytes({25}) + text("h") + earliest + text(packed)));
  REQUIRE(small.error == "");
  CHECK(small.parts[0].items == Texts{"f", "x", "g", "y"});
  CHECK(small.parts[0].field_deadlines == Deadlines{31, 0});
  // Fields whose time is over do not come back.
  CHECK(read(file(bytes({25}) + text("h") + earliest + text(packed)), 31).parts[0].items ==
        Texts{"g", "y"});

  const std::string of_valkey = bytes({22}) + text("h") + bytes({2}) + text("f") + text("x") +
                                std::string(8, '\xFF') + text("g") + text("y") + earliest;
  const Dump valkey = read("VALKEY080" + of_valkey + '\xFF' + no_checksum);
  REQUIRE(valkey.error == "");
  CHECK(valkey.parts[0].items == Texts{"f", "x", "g", "y"});
  CHECK(valkey.parts[0].field_deadlines == Deadlines{0, 10'000});
}

TEST_CASE("the oldest files have zipmaps, seconds and no checksum") {
  const std::string zipmap =
      bytes({2, 1}) + "f" + bytes({1, 2}) + "x??" + bytes({2}) + "gg" + bytes({0, 0, 0xFF});
  CHECK(read_zipmap(zipmap) == Texts{"f", "x", "gg", ""});
  const std::string values = bytes({0xFE, 0, 0xFD, 10, 0, 0, 0, 9}) + text("h") + text(zipmap);
  const Dump dump = read("REDIS0002" + values + '\xFF');
  REQUIRE(dump.error == "");
  CHECK(dump.parts[0].items == Texts{"f", "x", "gg", ""});
  CHECK(dump.parts[0].expires_at_ms == 10'000);
}

TEST_CASE("KeyDB's deadlines of elements: a hash keeps them, a set does not") {
  const auto deadline = [](std::string_view element) {
    return bytes({0xFA}) + text("keydb-subexpire-key") + text(element) + bytes({0xFA}) +
           text("keydb-subexpire-when") + text("10000");
  };
  const std::string hash = bytes({4}) + text("h") + bytes({1}) + text("f") + text("x");
  const std::string set = bytes({2}) + text("s") + bytes({1}) + text("a");
  const std::string cron = bytes({64}) + text("job") + text("return 1") + std::string(16, '\0') +
                           bytes({1}) + text("key") + bytes({0});
  const Dump dump = read(file(hash + deadline("f") + cron + set + deadline("a")));
  REQUIRE(dump.error == "");
  REQUIRE(dump.parts.size() == 3);
  CHECK(dump.parts[1].commands ==
        std::vector<Texts>{{"HPEXPIREAT", "h", "10000", "FIELDS", "1", "f"}});
  CHECK(dump.parts[2].items == Texts{"a"});
  const auto& kinds = dump.summary.left_out.kinds();
  CHECK(kinds.at("deadline of an element of a set (the element stays)").examples == Texts{"s"});
  CHECK(kinds.at("script of KeyDB that runs at times").examples == Texts{"job"});
}

TEST_CASE("claims cost nothing") {
  const std::string huge = bytes({0x81, 0, 0, 0, 0, 0x1F, 0xFF, 0xFF, 0xFF});  // half a GiB
  const std::string endless = bytes({0x81, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF});
  for (const std::string& value :
       {bytes({0}) + huge, bytes({0}) + endless, bytes({0}) + text("k") + endless,
        bytes({1}) + text("k") + endless, bytes({0}) + bytes({0xC3, 3}) + huge + "abc",
        bytes({5}) + text("k") + endless}) {
    CHECK(read(file(value)).error != "");
  }
  CHECK(read("REDIS0099").error.find("version 99") != std::string::npos);
  CHECK(read("REDIS00x9").error.find("not a dump") != std::string::npos);
  CHECK(read(file(bytes({99}) + text("k"))).error.find("no type 99") != std::string::npos);
}

TEST_CASE("compressed text repeats what it has just written") {
  const std::string packed = bytes({0}) + "a" + bytes({0xE0, 1, 0});  // 'a', then 10 of it
  CHECK(read_lzf(packed, 11) == std::string(11, 'a'));
  CHECK_FALSE(read_lzf(packed, 10).has_value());
  CHECK_FALSE(read_lzf(packed, 12).has_value());
  CHECK_FALSE(read_lzf(bytes({0x20, 5}), 3).has_value());  // refers to bytes before the beginning
  CHECK_FALSE(read_lzf("", 1u << 30).has_value());
}

TEST_CASE("packed values that are not whole and exact are refused") {
  const std::string listpack = bytes({13, 0, 0, 0, 2, 0, 0x07, 1, 0x82}) + "ab" + bytes({3, 0xFF});
  CHECK(read_listpack(listpack) == Texts{"7", "ab"});
  const std::string ziplist = bytes({16, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0xF8, 2, 0x01}) + "a\xFF";
  CHECK(read_ziplist(ziplist) == Texts{"7", "a"});
  const std::string intset = bytes({2, 0, 0, 0, 1, 0, 0, 0, 0xFE, 0xFF});
  CHECK(read_intset(intset) == Texts{"-2"});
  const auto check_cut = [](std::string_view whole, Items (*read)(std::string_view)) {
    for (std::size_t size = 0; size < whole.size(); ++size) {
      CHECK_FALSE(read(whole.substr(0, size)).has_value());
    }
  };
  check_cut(listpack, read_listpack);
  check_cut(ziplist, read_ziplist);
  check_cut(intset, read_intset);
  check_cut(bytes({1, 1}) + "f" + bytes({1, 0}) + "x\xFF", read_zipmap);
}

}  // namespace
}  // namespace starling::migration
