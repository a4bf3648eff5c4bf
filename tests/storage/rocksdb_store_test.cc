// The store on disk alone: order of its writes, use of memory, snapshots among many files (R5.2).
#include "storage/rocksdb/rocksdb_store.h"

#include <atomic>
#include <chrono>
#include <fstream>
#include <random>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "storage/key_row.h"
#include "storage/rocksdb/dead_bytes.h"
#include "storage/rocksdb/state_reader.h"
#include "tests/storage/directory_helpers.h"
#include "tests/storage/faulty_files.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

namespace fs = std::filesystem;
using std::chrono::steady_clock;

TEST_CASE("an uncached row answers would_block until a blocking read has loaded it") {
  const TempDir dir;
  {
    const auto store = open(dir.path());
    append(*store, "record");
    must(store->sync());
    Changes rows;  // so many that they fill several blocks, of which a start reads the last
    for (int i = 0; i < 1000; ++i) {
      rows[member_key("s" + std::to_string(i), "e")] = std::string(100, 'x');
    }
    checkpoint(*store, 1, rows);
  }
  RocksDbOptions options;
  options.env = without_page_cache();
  const auto store = open(dir.path(), options);
  const std::string key = member_key("s1", "e");
  const std::string object = encode_object_prefix(0, {0, "s1"});
  const std::string behind = object + "\xFF";

  const auto would_block = store->cached_snapshot()->get(key);
  REQUIRE_FALSE(would_block.has_value());
  CHECK(would_block.error().code == StoreError::Code::would_block);
  CHECK(would_block.error().row == key);
  const auto rows = store->cached_snapshot()->scan(object, behind);
  CHECK_FALSE(rows->valid());
  REQUIRE_FALSE(rows->status().has_value());
  CHECK(rows->status().error().code == StoreError::Code::would_block);
  CHECK(rows->status().error().row == object);
  const auto last = store->cached_snapshot()->last_keys(object, behind, 1);
  REQUIRE_FALSE(last.has_value());
  CHECK(last.error().code == StoreError::Code::would_block);

  CHECK(rows_of(*store->snapshot(), object, behind).size() == 1);
  CHECK(rows_of(*store->cached_snapshot(), object, behind).size() == 1);
  CHECK(must(store->cached_snapshot()->get(key)) == std::string(100, 'x'));
}

TEST_CASE("the block cache is cleared when a compaction has replaced the tables") {
  const TempDir dir;
  const auto cache = rocksdb::NewLRUCache(64 << 20);
  rocksdb::Options options = state_options(cache);
  options.create_if_missing = true;
  options.listeners = {std::make_shared<DeadBytes>(cache)};
  OpenedDatabase opened = nullptr;
  REQUIRE(rocksdb::DB::Open(options, dir / "state", &opened).ok());
  const std::unique_ptr<rocksdb::DB> database(std::exchange(opened, nullptr));
  std::string value(10'000, 'x');
  for (int table = 0; table < 2; ++table) {
    for (int i = 0; i < 200; ++i) {
      REQUIRE(database->Put({}, std::to_string(i), value).ok());
    }
    REQUIRE(database->Flush({}).ok());
    for (int i = 0; i < 200; ++i) {
      REQUIRE(database->Get({}, std::to_string(i), &value).ok());
    }
  }
  REQUIRE(cache->GetUsage() > 4'000'000);
  REQUIRE(database->CompactRange({}, nullptr, nullptr).ok());
  CHECK(cache->GetUsage() < 100'000);
}

TEST_CASE("a checkpoint is refused while the log is not durable up to it") {
  TempDir dir;
  const auto store = open(dir / "data");
  must(store->append(1, "a"));
  {
    const auto writer = written(*store, 1, {{member_key("s", "e"), "1"}});
    CHECK_SAYS(message_of(writer->ingest()), "durable only up to 0");
  }
  CHECK(store->state_position() == 0);
  CHECK(rows_of(*store).empty());
  must(store->sync());
  checkpoint(*store, 1, {{member_key("s", "e"), "1"}});
}

TEST_CASE("checkpoints never go back, and there is one at a time") {
  TempDir dir;
  fill(dir / "data", 5, 3);
  const auto store = open(dir / "data");
  CHECK_SAYS(message_of(store->begin_checkpoint(2)), "cannot follow");
  const auto writer = must(store->begin_checkpoint(4));
  CHECK_SAYS(message_of(store->begin_checkpoint(5)), "another checkpoint");
}

TEST_CASE("the store's own rows are closed to others") {
  TempDir dir;
  const auto store = open(dir / "data");
  const auto writer = must(store->begin_checkpoint(0));
  CHECK_FALSE(writer->put(std::string(store_prefix) + "W", "").has_value());
}

TEST_CASE("unsynced records survive the end of the process") {
  TempDir dir;
  must(open(dir / "data")->append(1, "a"));
  CHECK(must(open(dir / "data")->read_record(1)) == "a");
}

TEST_CASE("the state database never writes a memtable") {
  TempDir dir;
  fill(dir / "data", 5, 3);
  fill(dir / "other", 5, 5);
  open(dir / "data");
  for (const auto& file : files_in(dir / "data" / "state", ".log")) {
    CHECK(fs::file_size(file) == 0);
  }
}

TEST_CASE("object prefixes end with the user key, and meta rows have none") {
  for (const std::string object : {"", "a", "\xFF\xFF", "long key with spaces"}) {
    const std::string prefix = encode_object_prefix(0, {3, object});
    CHECK(object_prefix_of(member_key("x", "y")) != object_prefix_of(prefix));
    CHECK(object_prefix_of(prefix) == prefix);
    CHECK(object_prefix_of(prefix + "anything") == prefix);
    CHECK(within_one_object(prefix, prefix + '\xFF'));
    CHECK_FALSE(within_one_object(prefix, ""));
    if (!object.empty()) {
      CHECK(object_prefix_of(prefix.substr(0, prefix.size() - 1)) == std::nullopt);
    }
  }
  CHECK(object_prefix_of(std::string(meta_prefix) + std::string(20, '\0')) == std::nullopt);
  CHECK(object_prefix_of("") == std::nullopt);
  CHECK_FALSE(within_one_object(member_key("a", ""), std::string(meta_prefix)));
}

TEST_CASE("memory is shared out within bounds") {
  const auto small = RocksDbOptions::for_memory(1);
  CHECK(small.block_cache_bytes == 8 << 20);
  const auto large = RocksDbOptions::for_memory(std::uint64_t{1} << 40);
  CHECK(large.block_cache_bytes == std::uint64_t{4} << 30);
}

// All bytes that this process has read from files.
std::uint64_t bytes_read() {
  std::ifstream io("/proc/self/io");
  std::string name;
  std::uint64_t bytes = 0;
  REQUIRE((io >> name >> bytes));
  REQUIRE(name == "rchar:");
  return bytes;
}

TEST_CASE("a search reads little, also if the cache has no room for the filter of a file") {
  constexpr int many = 200'000;
  const TempDir dir;
  RocksDbStore::Options options;
  options.block_cache_bytes = 256 << 10;
  const auto store = open(dir.path(), options);
  append(*store, "record");
  must(store->sync());
  Changes rows;
  const auto key = [](int i) { return member_key("set" + std::to_string(i), "e"); };
  for (int i = 0; i < many; ++i) {
    rows[key(i)] = "v";
  }
  checkpoint(*store, 1, rows);
  constexpr int searches = 200;
  const std::uint64_t before = bytes_read();
  for (int i = 0; i < searches; ++i) {
    CHECK(must(store->get(key(i * (many / searches)))) == "v");
    CHECK_FALSE(must(store->get(key(many + i))));
  }
  CHECK((bytes_read() - before) / (2 * searches) < 50'000);
}

// RocksDB 7.8 ignores a snapshot with the sequence number 0 (decision 0041).
TEST_CASE("compaction leaves alone what a cut of the first checkpoint has") {
  const TempDir dir;
  const auto store = open(dir / "data");
  Rows model;
  std::vector<std::unique_ptr<Snapshot>> cuts;
  for (int round = 0; round < 20; ++round) {
    Changes changes;
    for (int i = round; i < 400; i += 1 + 7 * round) {
      const std::string key = member_key("s" + std::to_string(i), "e");
      const bool erased = (i + round) % 3 == 0;
      changes[key] = erased ? std::nullopt : std::optional(std::to_string(round));
      if (erased) {
        model.erase(key);
      } else {
        model[key] = std::to_string(round);
      }
    }
    checkpoint(*store, 0, changes);
    cuts.push_back(store->snapshot());
    std::this_thread::sleep_for(std::chrono::milliseconds(20));  // time for a compaction
    REQUIRE(rows_of(*store) == model);
  }
}

TEST_CASE("900 random checkpoints add up to what a map says") {
  TempDir dir;
  constexpr unsigned seed = 900;
  CAPTURE(seed);
  std::mt19937 random(seed);
  auto store = open(dir / "data");
  Rows model;
  int stalls = 0;
  for (int round = 1; round <= 900; ++round) {
    Changes changes;
    for (int i = 0; i < 60; ++i) {
      const std::string key =
          member_key("set" + std::to_string(random() % 40), std::to_string(random() % 50));
      changes[key] = random() % 4 == 0 ? std::nullopt : std::optional(std::to_string(round) + "!");
    }
    stalls += store->checkpoint_stalled() ? 1 : 0;
    checkpoint(*store, 0, changes);
    for (const auto& [key, value] : changes) {
      if (value) {
        model[key] = *value;
      } else {
        model.erase(key);
      }
    }
    if (round % 150 == 0) {
      store.reset();
      store = open(dir / "data");
    }
    if (round % 50 == 0) {
      REQUIRE(rows_of(*store) == model);
    }
  }
  MESSAGE("waited for compaction ", stalls, " times");
}

TEST_CASE("cuts stay exact while other threads append, sync and ingest") {
  TempDir dir;
  const auto store = open(dir / "data");
  constexpr std::uint64_t rounds = 40;
  std::atomic<bool> done = false;
  std::atomic<int> wrong = 0;
  std::thread reader([&] {
    while (!done) {
      const auto snapshot = store->snapshot();
      const std::string want = std::to_string(snapshot->position());
      std::uint64_t rows = 0;
      const auto it = snapshot->scan({}, {});
      for (; it->valid(); it->next(), ++rows) {
        wrong += it->value() == want ? 0 : 1;
      }
      wrong += rows == (snapshot->position() == 0 ? 0 : 100) && it->status() ? 0 : 1;
    }
  });
  std::thread syncer([&] {
    while (!done) {
      const auto position = store->sync();
      wrong += position && *position <= store->bounds().last ? 0 : 1;
    }
  });
  for (std::uint64_t round = 1; round <= rounds; ++round) {
    must(store->append(round, record(round)));
    must(store->sync());
    Changes changes;
    for (int i = 0; i < 100; ++i) {
      changes[member_key("set", std::to_string(i))] = std::to_string(round);
    }
    checkpoint(*store, round, changes);
    must(store->truncate(round / 2));
  }
  done = true;
  reader.join();
  syncer.join();
  CHECK(wrong == 0);
}

}  // namespace
}  // namespace starling::test
