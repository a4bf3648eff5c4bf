// Dump files that real servers have written; tests/client/dumps/make.py makes them.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "client/kvctl/redis/replication/rdb_reader.h"

namespace starling::migration {
namespace {

using Items = std::vector<std::string>;

struct GoldenKey {
  Items items;
  std::vector<std::int64_t> deadlines;
  std::vector<Items> commands;
  std::optional<std::int64_t> expires_at_ms;
  std::uint32_t db = 0;
};

std::map<std::string, GoldenKey> golden_keys(const std::string& name, RdbSummary& rest) {
  std::ifstream file(std::filesystem::path(STARLING_DUMPS) / (name + ".rdb"), std::ios::binary);
  std::map<std::string, GoldenKey> keys;
  const auto summary = read_rdb(
      [&](char* to, std::size_t size) {
        file.read(to, static_cast<std::streamsize>(size));
        return static_cast<std::size_t>(file.gcount());
      },
      {},
      [&](RedisPart part) {
        GoldenKey& key = keys[part.key];
        std::ranges::move(part.items, std::back_inserter(key.items));
        std::ranges::move(part.field_deadlines, std::back_inserter(key.deadlines));
        std::ranges::move(part.commands, std::back_inserter(key.commands));
        key.expires_at_ms = part.expires_at_ms;
        key.db = part.db;
        return true;
      });
  REQUIRE_MESSAGE(summary, summary.error().message);
  CHECK(summary->checksum != 0);
  CHECK(summary->keys == keys.size());
  rest = *summary;
  return keys;
}

Items sorted_pairs(const Items& items) {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
    pairs.emplace_back(items[i], items[i + 1]);
  }
  std::ranges::sort(pairs);
  Items sorted;
  for (const auto& [first, second] : pairs) {
    sorted.insert(sorted.end(), {first, second});
  }
  return sorted;
}

TEST_CASE("the dump files of Redis 6, 7 and 8 and of Valkey 9 give the same keys") {
  constexpr std::int64_t far_ms = 4'102'444'800'000;
  for (const std::string name :
       {"redis-6.0", "redis-7.0", "redis-8.0", "redis-8.8", "valkey-9.1"}) {
    CAPTURE(name);
    RdbSummary summary;
    auto keys = golden_keys(name, summary);
    CHECK(summary.left_out.empty() == (name != "redis-8.8"));
    CHECK(keys["text"].items == Items{"hello"});
    CHECK(keys["number"].items == Items{"12345"});
    CHECK(keys["binary"].items.front().size() == 256);
    CHECK(keys["repeated"].items.front().size() == 1000);
    CHECK(keys["expires"].expires_at_ms == far_ms);
    CHECK(keys["list"].items == Items{"a", "1", "-70000", std::string(100, 'b')});
    CHECK(keys["long list"].items.size() == 300);
    CHECK(keys["long list"].items[299] == "299");
    std::ranges::sort(keys["integers"].items);
    CHECK(keys["integers"].items == Items{"1", "2", "70000"});
    std::ranges::sort(keys["set"].items);
    CHECK(keys["set"].items == Items{"1", "a", "b"});
    CHECK(keys["large set"].items.size() == 600);
    CHECK(sorted_pairs(keys["hash"].items) == Items{"f", "x", "g", "7"});
    CHECK(keys["large hash"].items.size() == 1200);
    CHECK(sorted_pairs(keys["zset"].items) == Items{"a", "1.5", "b", "inf", "c", "-3"});
    CHECK(keys["large zset"].items.size() == 600);
    CHECK(keys["stream"].items == Items{"2-1", "4", "f", "y", "g", "z"});
    CHECK(keys["stream"].commands.front()[2] == "2-1");
    CHECK(keys["stream"].commands.back()[0] == "XCLAIM");
    CHECK(keys["elsewhere"].db == 3);
    const bool have_deadlines = name.starts_with("redis-8") || name == "valkey-9.1";
    CHECK(keys.contains("fields that expire") == have_deadlines);
    for (const char* hash : {"fields that expire", "many fields that expire"}) {
      for (std::size_t i = 0; have_deadlines && i < keys[hash].deadlines.size(); ++i) {
        const bool expires = keys[hash].items[2 * i] == "field 1";
        CHECK(keys[hash].deadlines[i] == (expires ? far_ms : 0));
      }
      CHECK(keys[hash].deadlines.size() * 2 == keys[hash].items.size());
    }
  }
}

TEST_CASE("a dump file of Redis 8.8 gives released entries and libraries, and names its arrays") {
  RdbSummary summary;
  auto keys = golden_keys("redis-8.8", summary);
  CHECK(summary.version == 14);
  REQUIRE(!keys["released"].commands.empty());
  CHECK(keys["released"].commands.back() == Items{"XCLAIM", "released", "group", "", "0", "2-1",
                                                  "TIME", "0", "RETRYCOUNT", "5", "FORCE",
                                                  "JUSTID"});
  CHECK(keys["once"].items.size() == 4);
  REQUIRE(summary.libraries.size() == 1);
  CHECK(summary.libraries.front().starts_with("#!lua name=library\n"));
  const auto& kinds = summary.left_out.kinds();
  CHECK(kinds.size() == 3);
  CHECK(kinds.at("value of the type array").count == 2);
  CHECK(kinds.at("value of the module vectorset").examples == Items{"vectors"});
  CHECK(kinds.at("memory of the producers of a stream").examples == Items{"once"});
}

}  // namespace
}  // namespace starling::migration
