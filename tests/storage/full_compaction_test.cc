// A full compaction makes the state small, and loses nothing whatever happens meanwhile.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include "storage/rocksdb/rocksdb_store.h"
#include "tests/storage/directory_helpers.h"
#include "tests/storage/faulty_files.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

// A store with tables of a few blocks, so that a full compaction has many ranges.
struct CompactionSite {
  static constexpr int all_rows = 3000;

  CompactionSite() {
    options.state_file_bytes = 16 << 10;
    options.env = disk.env.get();
    store = open(dir / "data", options);
    write(0, all_rows);
  }
  // LZ4 saves nothing of random letters, and zstd about 40 %.
  void write(int from, int to) {
    Changes changes;
    for (int i = from; i < to; ++i) {
      std::string letters(200, ' ');
      for (char& letter : letters) {
        letter = static_cast<char>('a' + random() % 26);
      }
      changes[key(i)] = rows[key(i)] = letters;
    }
    checkpoint(*store, 0, changes);
  }
  void erase(int from, int to) {
    Changes changes;
    for (int i = from; i < to; ++i) {
      changes[key(i)] = std::nullopt;
      rows.erase(key(i));
    }
    checkpoint(*store, 0, changes);
  }
  [[nodiscard]] StoreResult<void> await_end() const { return await_full_compaction(*store); }
  [[nodiscard]] StoreResult<void> compact() const { return compact_fully(*store); }
  void check_rows_after_restart() {
    store.reset();
    store = open(dir / "data", options);
    CHECK((rows_of(*store) == rows));
  }
  static std::string key(int i) { return member_key("s", std::to_string(i)); }

  TempDir dir;
  FaultyDisk disk;
  RocksDbOptions options;
  std::unique_ptr<RocksDbStore> store;
  Rows rows;
  std::mt19937 random{1};
};

TEST_CASE("a full compaction writes each table again, and compresses it more") {
  CompactionSite site;
  const auto bytes = site.store->state_bytes();
  const auto tables = files_in(site.dir / "data" / "state", ".sst");
  must(site.compact());
  CHECK(site.store->state_bytes() < bytes * 4 / 5);
  for (const auto& table : tables) {
    CHECK(happens_within(std::chrono::seconds(30), [&] { return !exists(table); }));
  }
  site.check_rows_after_restart();
}

TEST_CASE("a full compaction writes a table only once if new rows have rewritten it") {
  CompactionSite site;
  site.options.state_file_bytes = RocksDbOptions().state_file_bytes;
  site.check_rows_after_restart();
  must(site.compact());  // so no other compaction writes a table
  site.write(0, 10);
  std::set<std::filesystem::path> tables;
  std::mutex mutex;
  const auto note_tables = [&] {
    const std::lock_guard lock(mutex);
    std::ranges::copy(files_in(site.dir / "data" / "state", ".sst"),
                      std::inserter(tables, tables.end()));
    return tables.size();
  };
  const std::size_t before = note_tables();
  site.disk.files->before_syncs(note_tables);
  const auto result = site.compact();
  site.store.reset();
  must(result);
  CHECK(tables.size() == before + 1);
}

TEST_CASE("a full compaction leaves no table out while other compactions run") {
  CompactionSite site;
  site.options.state_file_bytes = site.store->state_bytes() / 3;  // one range
  site.check_rows_after_restart();  // RocksDB then writes the ingested tables again, one by one
  must(site.compact());
  CHECK(site.store->state_bytes() < 150 * CompactionSite::all_rows);
}

TEST_CASE("a full compaction follows the rows that the first compaction moves out of level 0") {
  CompactionSite site;
  site.options.state_file_bytes = RocksDbOptions().state_file_bytes;
  site.store = open(site.dir / "new", site.options);
  const auto let_compaction_run = [] {
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  };
  checkpoint(*site.store, 0, {{std::string(meta_prefix) + "z", "overlaps the first table"}});
  let_compaction_run();
  site.disk.files->hold_compactions(true);
  while (files_in(site.dir / "new" / "state", ".sst").size() < 4) {
    site.write(0, CompactionSite::all_rows);
  }
  let_compaction_run();
  must(site.store->begin_full_compaction());
  let_compaction_run();
  site.disk.files->hold_compactions(false);
  must(site.await_end());
  CHECK(site.store->state_bytes() < 150 * CompactionSite::all_rows);
}

TEST_CASE("a full compaction drops deleted rows, but not those of a snapshot") {
  CompactionSite site;
  const Rows before = site.rows;
  auto snapshot = site.store->snapshot();
  site.erase(10, CompactionSite::all_rows);
  must(site.compact());
  CHECK((rows_of(*snapshot) == before));
  snapshot.reset();
  must(site.compact());
  CHECK(site.store->state_bytes() < 30'000);
  site.check_rows_after_restart();
}

TEST_CASE("checkpoints go on beside a full compaction, and keep their fast compression") {
  CompactionSite site;
  const auto bytes = site.store->state_bytes();
  site.disk.files->hold_compactions(true);
  must(site.store->begin_full_compaction());
  CHECK_FALSE(site.store->begin_full_compaction().has_value());
  std::this_thread::sleep_for(std::chrono::milliseconds(200));  // until it has chosen zstd
  site.write(0, CompactionSite::all_rows);
  CHECK(site.store->state_bytes() > bytes * 19 / 10);
  site.disk.files->hold_compactions(false);
  for (int i = 0; i < 20; ++i) {
    site.write(100 * i, 100 * i + 50);
    site.erase(100 * i + 40, 100 * i + 60);
  }
  must(site.await_end());
  site.check_rows_after_restart();
}

TEST_CASE("a full compaction on a failing disk reports the error, and the next one works") {
  CompactionSite site;
  must(site.compact());  // so no other compaction meets the fault
  SUBCASE("a write") {
    site.disk.files->fail(FaultyFiles::Call::write, std::string(FaultyFiles::compacted), 1, 3);
  }
  SUBCASE("reads") { site.disk.files->fail(FaultyFiles::Call::read, ".sst", 1'000'000, 20); }
  const std::string error = message_of(site.compact());
  CHECK_SAYS(error, "Input/output error");
  site.disk.files->fail(FaultyFiles::Call::read, "", 0);
  must(site.compact());
  site.check_rows_after_restart();
}

TEST_CASE("a full compaction that meets a full disk does not make the node refuse writes") {
  CompactionSite site;
  must(site.compact());  // so no other compaction meets the fault
  site.disk.files->fail_with_full_disk(std::string(FaultyFiles::compacted));
  const auto result = site.compact();
  REQUIRE_FALSE(result.has_value());
  CHECK(result.error().code == StoreError::Code::no_space);
  CHECK(site.store->has_room_to_grow(0));
  must(site.compact());
  site.check_rows_after_restart();
}

TEST_CASE("a full compaction ends early when the store closes, or gets another state") {
  CompactionSite site;
  const auto bytes = site.store->state_bytes();
  auto writer = must(site.store->begin_new_state(0));
  must(writer->put(CompactionSite::key(0), "new"));
  must(writer->finish());
  const auto syncs = std::make_shared<std::atomic<int>>(0);
  site.disk.files->before_syncs([syncs, caller = std::this_thread::get_id()] {
    if (std::this_thread::get_id() != caller) {  // the whole compaction would take ten seconds
      ++*syncs;
      std::this_thread::sleep_for(std::chrono::milliseconds(250));
    }
  });
  must(site.store->begin_full_compaction());
  REQUIRE(happens_within(std::chrono::seconds(30), [&] { return *syncs > 3; }));
  SUBCASE("it closes") {
    writer.reset();
    site.check_rows_after_restart();
    CHECK(site.store->state_bytes() > bytes * 4 / 5);
  }
  SUBCASE("another state") {
    must(writer->ingest());
    const std::string error = message_of(site.await_end());
    CHECK_SAYS(error, "has ended early");
    site.disk.files->before_syncs(nullptr);
    must(site.compact());
    CHECK((rows_of(*site.store) == Rows{{CompactionSite::key(0), "new"}}));
  }
}

}  // namespace
}  // namespace starling::test
