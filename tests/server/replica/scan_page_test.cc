// Pages of `scan` of the native protocol, among the rows of other keys and databases.
#include <algorithm>
#include <string>

#include "tests/server/replica/test_group.h"

namespace starling::test {
namespace {

Command of_database(std::uint8_t db, Command command) {
  command.db = db;
  return command;
}

// The keys of all pages, sorted. Each page but the last must be full.
List scan_all(TestGroup& group, std::uint8_t db, const std::string& prefix, std::size_t limit) {
  replica::SnapshotJob::Params params;
  params.kind = replica::SnapshotJobKind::scan;
  params.db = db;
  params.prefix = prefix;
  params.limit = limit;
  params.now_ms = static_cast<std::int64_t>(group.now_ms);
  List keys;
  do {
    const auto page = replica::SnapshotJob(params).run(group.store());
    REQUIRE_FALSE(page.error);
    REQUIRE((page.next_cursor.empty() ? page.items.size() <= limit : page.items.size() == limit));
    keys.insert(keys.end(), page.items.begin(), page.items.end());
    params.cursor = page.next_cursor;
  } while (!params.cursor.empty());
  std::ranges::sort(keys);
  return keys;
}

TEST_CASE("a scan finds the keys of its database and prefix, in pages of any size") {
  TestGroup a(1);
  for (const std::string& name : names(0, 30)) {
    a.run({set(name, "v"), of_database(2, set_add("user:" + name, names(0, 40)))});
  }
  a.run({set("user:1", "v"), set_add("user:2", names(0, 100)), hash_set("user:3", {"f", "v"})});
  a.run({incr("user:gone"), set("user:old", "v"), command(CommandCode::expire, "user:old", {}, 1)});
  a.run(del("user:gone"));
  a.checkpoint();
  for (const std::size_t limit : {1U, 2U, 1000U}) {
    CHECK(scan_all(a, 0, "user:", limit) == List{"user:1", "user:2", "user:3"});
    CHECK(scan_all(a, 0, "", limit).size() == 33);
    CHECK(scan_all(a, 2, "", limit).size() == 30);
    CHECK(scan_all(a, 2, "e", limit).empty());
  }
}

TEST_CASE("a scan reads no rows for an empty database, and few of a large key that it skips") {
  TestGroup a(1);
  a.run({set_add("large", names(0, 5000)), of_database(1, set("small", "v")),
         of_database(2, set("gone", "v"))});
  a.checkpoint();
  a.run(of_database(2, del("gone")));
  a.checkpoint();
  a.store().scanned_rows = 0;
  CHECK(scan_all(a, 2, "", 10).empty());
  CHECK(a.store().scanned_rows == 0);
  CHECK(scan_all(a, 1, "", 10) == List{"small"});
  CHECK(a.store().scanned_rows < 50);
}

TEST_CASE("a scan does not trust key counts of another version") {
  TestGroup a(1);
  a.run(set("k", "v"));
  a.checkpoint();
  auto file = *a.store().begin_checkpoint(a.store().state_position());
  REQUIRE(file->put(replica::derived_version_key(), "\1"));
  REQUIRE(file->erase(replica::key_count_key(0)));
  REQUIRE(file->ingest());
  CHECK(scan_all(a, 0, "", 10) == List{"k"});
}

}  // namespace
}  // namespace starling::test
