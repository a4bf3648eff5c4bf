// The pages of an export. None may be much larger than requested, and together they must have all
// data.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "server/replica/objects/object.h"
#include "server/replica/objects/types/stream.h"
#include "tests/server/replica/test_cluster.h"
#include "tests/server/replica/test_group.h"

namespace starling::test {
namespace {

constexpr std::size_t asked_page_bytes = 64u << 10;
constexpr std::size_t max_page_bytes = 8u << 20;  // a line of 1 MiB and one element, with escapes

struct ExportedPages {
  std::vector<std::string> lines;
  std::size_t pages = 0;
  std::size_t largest = 0;
};

ExportedPages export_all(TestGroup& group, std::int64_t ms_per_page = 0,
                         std::optional<StoreError>* error = nullptr) {
  ExportedPages all;
  replica::SnapshotJob::Params params;
  params.kind = replica::SnapshotJobKind::export_;
  params.limit = asked_page_bytes;
  params.now_ms = static_cast<std::int64_t>(group.now_ms);
  do {
    const replica::SnapshotJobDone done = replica::SnapshotJob(params).run(group.store());
    if (error != nullptr && done.error) {
      *error = done.error;
      return all;
    }
    REQUIRE_FALSE(done.error);
    CHECK(done.incomplete_object.empty());
    std::size_t bytes = 0;
    for (const std::string& line : done.items) {
      bytes += line.size();
      all.lines.push_back(line);
    }
    all.largest = std::max(all.largest, bytes);
    ++all.pages;
    REQUIRE(all.pages < 1000);  // otherwise the cursor does not advance
    params.snapshot = done.snapshot;
    params.cursor = done.next_cursor;
    params.keys = done.keys;
    params.now_ms += ms_per_page;
  } while (!params.cursor.empty());
  return all;
}

// Counts how often each of these words is in the lines of a key.
std::map<std::string, int> words_of_key(const ExportedPages& pages, const std::string& key,
                                        std::size_t word_bytes) {
  std::map<std::string, int> found;
  for (const std::string& line : pages.lines) {
    if (line.find("\"key\":\"" + key + "\"") == std::string::npos) {
      continue;
    }
    for (std::size_t at = line.find("#"); at != std::string::npos; at = line.find("#", at + 1)) {
      ++found[line.substr(at, word_bytes)];
    }
  }
  return found;
}

std::string numbered(int i) {
  std::string digits = std::to_string(i);
  return "#" + std::string(6 - digits.size(), '0') + digits;
}

TEST_CASE("an export that meets fewer keys than were counted ends with an error") {
  TestGroup group(1);
  for (int i = 0; i < 300; ++i) {
    group.run({set("key" + numbered(i), std::string(1000, 'x'))});
  }
  group.checkpoint();
  std::optional<StoreError> error;
  CHECK(export_all(group, 0, &error).pages > 3);
  CHECK_FALSE(error);
  auto writer = *group.store().begin_checkpoint(group.store().state_position());
  const auto snapshot = group.store().snapshot();
  const std::string object = encode_object_prefix(0, {0, "key" + numbered(150)});
  for (const auto rows = snapshot->scan(object, replica::prefix_end(object)); rows->valid();
       rows->next()) {
    REQUIRE(writer->erase(rows->key()));
  }
  REQUIRE(writer->ingest());
  (void)export_all(group, 0, &error);
  REQUIRE(error);
  CHECK(error->message.contains("299 keys of database 0 where 300 were counted"));
}

TEST_CASE("the last line of a stream has its last ID if no entry has it, also after many pages") {
  TestGroup group(1);
  for (const auto& [key, entries] :
       {std::pair("whole", 2), {"empty", 1}, {"small", 2}, {"large", 3000}}) {
    for (int i = 1; i <= entries; ++i) {
      group.run(command(CommandCode::stream_put, key,
                        {std::to_string(i) + "-1", "f", std::string(1000, 'x')}));
    }
    if (std::string_view(key) != "whole") {
      const std::vector<StreamId> newest{{static_cast<std::uint64_t>(entries), 1}};
      group.work([&, name = key](replica::Transaction& tx) {
        replica::Object object(tx, {0, name});
        CHECK(replica::Stream(object).remove(newest) == 1);
      });
    }
  }
  REQUIRE_FALSE(group.checkpoint().error);
  const ExportedPages all = export_all(group);
  CHECK(all.pages > 2);
  std::map<std::string, std::string> last_lines;
  for (const std::string& line : all.lines) {
    last_lines[line.substr(std::string_view(R"({"db":0,"key":")").size(), 5)] = line;
  }
  CHECK(last_lines["empty"].ends_with(R"("value":[],"last_id":"1-1"})"));
  CHECK(last_lines["small"].ends_with(R"("value":[],"last_id":"2-1"})"));
  CHECK(last_lines["large"].ends_with(R"("value":[],"last_id":"3000-1"})"));
  CHECK(std::ranges::count_if(all.lines,
                              [](const auto& line) { return line.contains("last_id"); }) == 3);
}

TEST_CASE("an export goes on in the middle of a collection that is larger than a page") {
  constexpr int elements = 6000;
  TestGroup group(1);
  const std::string padding(1000, 'x');
  for (int i = 0; i < elements; i += 1000) {
    List set;
    List hash;
    for (int j = i; j < i + 1000; ++j) {
      set.push_back(numbered(j) + padding);
      hash.push_back(numbered(j) + padding);
      hash.push_back("1");
    }
    group.run(set_add("set", set));
    group.run(hash_set("hash", hash));
  }
  // Increments are stored far from the values. One field has a value, the other has only
  // increments.
  group.run(hash_incr("hash", numbered(7) + padding, 41));
  group.run(hash_incr("hash", numbered(elements) + padding, 43));
  for (int i = 0; i < 100; ++i) {
    group.run(set("small" + std::to_string(i), "v"));
  }
  REQUIRE_FALSE(group.checkpoint().error);

  const ExportedPages all = export_all(group);
  CHECK(all.pages > 6);
  CHECK(all.largest < max_page_bytes);
  for (const auto& [key, count] : {std::pair("set", elements), std::pair("hash", elements + 1)}) {
    CAPTURE(key);
    const auto words = words_of_key(all, key, numbered(0).size());
    CHECK(words.size() == static_cast<std::size_t>(count));
    CHECK(std::ranges::all_of(words, [](const auto& word) { return word.second == 1; }));
  }
  for (const auto& [field, value] : {std::pair(7, "42"), std::pair(elements, "43")}) {
    const std::string part = numbered(field) + padding + "\":\"" + value + "\"";
    CHECK(std::ranges::any_of(all.lines,
                              [&](const std::string& line) { return line.contains(part); }));
  }
  CHECK(std::ranges::count_if(all.lines, [](const std::string& line) {
          return line.find("\"key\":\"small") != std::string::npos;
        }) == 100);
}

TEST_CASE("a collection whose time ends between two pages is exported to its end") {
  constexpr int elements = 4000;
  TestGroup group(1);
  const std::string padding(1000, 'x');
  const auto deadline = static_cast<std::int64_t>(group.now_ms) + 1000;
  List set;
  for (int i = 0; i < elements; ++i) {
    set.push_back(numbered(i) + padding);
  }
  group.run(set_add("set", set));
  group.work([&](replica::Transaction& transaction) {
    replica::Object(transaction, {0, "set"}).expire_at(deadline);
  });
  REQUIRE_FALSE(group.checkpoint().error);
  CHECK(words_of_key(export_all(group, 900), "set", numbered(0).size()).size() == elements);
}

TEST_CASE("text that escapes would blow up beyond a message is exported as base64") {
  TestGroup group(1);
  group.run(set("control", std::string(6u << 20, '\x01')));
  group.run(set("last", "v"));
  REQUIRE_FALSE(group.checkpoint().error);
  const ExportedPages all = export_all(group);
  CHECK(all.lines.size() == 2);
  CHECK(all.largest < (9u << 20));
}

TEST_CASE("the snapshot of an export stays for 30 seconds after each page") {
  TestCluster cluster;
  cluster.add("a");
  cluster.run_ms(100);
  for (const char* key : {"k1", "k2", "k3", "k4"}) {
    cluster.ask("a", set(key, "v"));
  }
  const auto page_at = [](const std::string& cursor) {
    return command(CommandCode::export_, "", {cursor}, 1);
  };
  std::string cursor;
  for (int page = 0; page < 3; ++page) {
    cluster.run_ms(page == 0 ? 0 : 29'000);
    cursor = std::get<List>(cluster.ask("a", page_at(cursor))).front();
    REQUIRE_FALSE(cursor.empty());
  }
  cluster.run_ms(32'000);
  CHECK(cluster.refusal("a", page_at(cursor)) == ErrorCode::bad_request);
}

}  // namespace
}  // namespace starling::test
