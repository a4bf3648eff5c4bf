// A state with many tables on a failing disk: how RocksDB reacts, and which errors the store
// returns.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "storage/rocksdb/object_prefix.h"
#include "storage/rocksdb/rocksdb_store.h"
#include "tests/storage/directory_helpers.h"
#include "tests/storage/faulty_files.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

namespace fs = std::filesystem;

constexpr int state_rows = 4000;

// Tables of a few blocks, with a border every 80 rows or so.
RocksDbOptions small_tables() {
  RocksDbOptions options;
  options.state_file_bytes = 8 << 10;
  options.env = without_page_cache();
  return options;
}

std::string row_key(int i) { return member_key("s", std::to_string(i)); }

// Writes each row again in each round, so that compactions create several tables.
Changes rows_of_round(int round) {
  Changes changes;
  std::mt19937 random(static_cast<unsigned>(round));
  for (int i = 0; i < state_rows; ++i) {
    std::string value = std::to_string(round) + std::string(100, ' ');
    std::generate(value.begin() + 1, value.end(), [&] { return static_cast<char>(random()); });
    changes[row_key(i)] = std::move(value);
  }
  return changes;
}

void checkpoint_round(Store& store, int round) { checkpoint(store, 0, rows_of_round(round)); }

std::size_t tables_of(const fs::path& data) { return files_in(data / "state", ".sst").size(); }

// Many tables in the last level, and a newer one over them. Leaves no work for compactions, because
// a later start must find the same tables.
void fill_many_tables(const fs::path& data, const RocksDbOptions& options = small_tables()) {
  auto store = open(data, options);
  Changes rows = rows_of_round(4);
  Changes newer;
  for (int i = 1; i < state_rows; i += state_rows / 10) {
    newer.insert(rows.extract(row_key(i)));
  }
  checkpoint(*store, 0, rows);
  must(compact_fully(*store));
  checkpoint(*store, 0, newer);
  store.reset();
  REQUIRE(tables_of(data) > 40);
}

TEST_CASE("a checkpoint that deletes most rows begins a compaction") {
  TempDir dir;
  const auto store = open(dir / "data");
  Changes rows;
  Changes deletes;
  for (int i = 0; i < 20'000; ++i) {
    rows[row_key(i)] = "v";
    deletes[row_key(i)] = std::nullopt;
  }
  checkpoint(*store, 0, rows);
  const auto bytes = [&] {
    std::uintmax_t sum = 0;
    for (const fs::path& table : files_in(dir / "data" / "state", ".sst")) {
      std::error_code gone;  // a compaction may have deleted it
      const std::uintmax_t size = fs::file_size(table, gone);
      sum += gone ? 0 : size;
    }
    return sum;
  };
  const std::uintmax_t before = bytes();
  checkpoint(*store, 0, deletes);
  CHECK(happens_within(std::chrono::seconds(30), [&] { return bytes() < before / 4; }));
}

TEST_CASE("while deletes go on, a compaction waits until they end or half of the rows are gone") {
  TempDir dir;
  const auto store = open(dir / "data");
  const auto write = [&](int from, int to, const std::optional<std::string>& value) {
    Changes changes{{std::string(meta_prefix) + "z", "overlaps all other tables"}};
    for (int i = from; i < to; ++i) {
      changes[row_key(i)] = value;
    }
    checkpoint(*store, 0, changes);
  };
  const auto is_compacted = [&] { return tables_of(dir / "data") == 1; };
  write(0, 25'000, "v");
  write(18'000, 25'000, std::nullopt);
  REQUIRE(happens_within(std::chrono::seconds(30), is_compacted));
  append(*store, "a record for a later checkpoint");
  write(0, 6000, std::nullopt);
  CHECK_FALSE(happens_within(std::chrono::seconds(1), is_compacted));
  SUBCASE("they end") { write(0, 1, "v"); }
  SUBCASE("half of the rows are gone") { write(6000, 11'000, std::nullopt); }
  CHECK(happens_within(std::chrono::seconds(30), is_compacted));
}

TEST_CASE(
    "small checkpoints in a row wait longer for a compaction if the state fits into the cache") {
  TempDir dir;
  RocksDbOptions options;
  options.state_file_bytes = 1 << 20;
  int files_that_wait = 11;
  SUBCASE("it fits") {}
  SUBCASE("it does not fit") {
    options.block_cache_bytes = 100 << 10;
    files_that_wait = 3;
  }
  const auto store = open(dir / "data", options);
  // This table overlaps all others, so that a compaction leaves only one.
  checkpoint(*store, 0, {{row_key(0), "first"}, {std::string(meta_prefix) + "z", "v"}});
  const auto is_compacted = [&] { return tables_of(dir / "data") == 1; };
  for (int round = 0; round == 0 || !happens_within(std::chrono::seconds(1), is_compacted);
       ++round) {
    REQUIRE(round < 20);
    checkpoint_round(*store, round);
  }
  for (int i = 0; i < files_that_wait; ++i) {
    checkpoint(*store, 0, {{row_key(i), "new"}});
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  CHECK(tables_of(dir / "data") == 1 + files_that_wait);
  checkpoint(*store, 0, {{row_key(0), "last"}});
  // RocksDB 9 merges such small files with each other, and leaves the large one alone.
  CHECK(happens_within(std::chrono::seconds(30), [&] { return tables_of(dir / "data") <= 2; }));
}

TEST_CASE("a compaction waits for new files of three times the state, or for the end of the load") {
  TempDir dir;
  RocksDbOptions options;
  options.state_file_bytes = 1 << 20;
  const auto store = open(dir / "data", options);
  Changes rows = rows_of_round(0);
  rows[std::string(meta_prefix) + "z"] = "overlaps all other tables";
  checkpoint(*store, 0, rows);
  must(compact_fully(*store));
  const auto is_compacted = [&] { return tables_of(dir / "data") == 1; };
  REQUIRE(happens_within(std::chrono::seconds(30), is_compacted));
  const Changes half(rows.begin(), std::next(rows.begin(), state_rows / 2));
  for (int i = 0; i < 5; ++i) {
    checkpoint(*store, 0, half);
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  CHECK(tables_of(dir / "data") == 6);
  SUBCASE("the load goes on") { checkpoint(*store, 0, rows); }
  SUBCASE("the load has ended") { store->compact_after_load(); }
  CHECK(happens_within(std::chrono::seconds(30), is_compacted));
}

const std::string object = encode_object_prefix(0, {0, "s"});
const std::string behind_object = object + "\xFF";

TEST_CASE(
    "a read from the cache that comes to the border of two tables never takes it for an end") {
  TempDir dir;
  fill_many_tables(dir / "data");
  const auto store = open(dir / "data", small_tables());
  bool ended = false;
  // Each round brings one more block into the cache, so a scan gets one block further.
  for (int i = 0; i < state_rows && !ended; ++i) {
    const auto near = store->cached_snapshot()->scan(object, behind_object);
    std::size_t rows = 0;
    std::string last;
    for (; near->valid(); near->next(), ++rows) {
      last = near->key();
    }
    if (near->status()) {
      REQUIRE(rows == state_rows);
      ended = true;
      continue;
    }
    REQUIRE(near->status().error().code == StoreError::Code::would_block);
    const auto next = store->snapshot()->scan(last.empty() ? object : last + '\0', behind_object);
    REQUIRE(next->valid());
  }
  CHECK(ended);
}

TEST_CASE("a walk back from the cache never takes the border of two tables for the begin") {
  TempDir dir;
  fill_many_tables(dir / "data");
  const auto store = open(dir / "data", small_tables());
  std::string end = behind_object;
  std::size_t seen = 0;
  while (seen < state_rows) {
    auto keys = store->cached_snapshot()->last_keys(object, end, 64);
    if (!keys) {
      REQUIRE(keys.error().code == StoreError::Code::would_block);
      keys = must(store->snapshot()->last_keys(object, end, 1));
    }
    const std::size_t rest = state_rows - seen;
    REQUIRE((keys->size() == 64 || keys->size() == 1 || keys->size() == rest));
    seen += keys->size();
    end = keys->back();
  }
}

TEST_CASE("a row of a table that is not open yet is far, not empty") {
  TempDir dir;
  fill_many_tables(dir / "data");
  const auto store = open(dir / "data", small_tables());
  int would_block = 0;
  for (int i = 0; i < state_rows; ++i) {
    const auto row = store->cached_snapshot()->get(row_key(i));
    if (!row) {
      REQUIRE(row.error().code == StoreError::Code::would_block);
      ++would_block;
    } else {
      REQUIRE(row->value_or("").starts_with("4"));
    }
  }
  CHECK(would_block > state_rows / 2);
}

// A state of 100 GB has more tables than may be open: 64 MB each, and 512 of them. Here more than
// 40 share 10 places, so that each scan closes tables and opens others.
TEST_CASE("a state with more tables than may be open is read whole, from disk and from the cache") {
  TempDir dir;
  RocksDbOptions options = small_tables();
  options.open_state_files = 20;  // RocksDB keeps 10 of them for itself
  fill_many_tables(dir / "data", options);
  const auto store = open(dir / "data", options);
  REQUIRE(tables_of(dir / "data") > 40);
  for (int pass = 0; pass < 3; ++pass) {
    REQUIRE(rows_of(*store).size() == state_rows);
    int in_cache = 0;
    for (int i = 0; i < state_rows; ++i) {
      const auto cached = store->cached_snapshot()->get(row_key(i));
      if (cached) {
        REQUIRE(cached->value_or("").starts_with("4"));
        ++in_cache;
      } else {
        REQUIRE(cached.error().code == StoreError::Code::would_block);
        REQUIRE(must(store->get(row_key(i))).value_or("").starts_with("4"));
      }
    }
    CHECK(in_cache > 0);
  }
  checkpoint_round(*store, 5);
  const auto rows = rows_of(*store);
  CHECK(rows.size() == state_rows);
  CHECK(std::ranges::all_of(rows, [](const auto& row) { return row.second.starts_with("5"); }));
}

TEST_CASE("a corrupt block ends a scan with an error, in whichever table it lies") {
  TempDir dir;
  fill_many_tables(dir / "data");
  const std::size_t count_of_tables = tables_of(dir / "data");
  int reports = 0;
  for (std::size_t i = 0; i < count_of_tables; i += 5) {
    auto tables = files_in(dir / "data" / "state", ".sst");
    REQUIRE(i < tables.size());
    std::ranges::sort(tables);
    const std::string good = read_file(tables[i]);
    flip_byte(tables[i], 100);
    {
      const auto store = RocksDbStore::open(dir / "data", small_tables());
      if (!store) {  // this table has the row with the position
        write_file(tables[i], good);
        continue;
      }
      const auto rows = (*store)->snapshot()->scan(object, behind_object);
      std::size_t count = 0;
      for (; rows->valid(); rows->next()) {
        ++count;
      }
      CAPTURE(tables[i]);
      CHECK((count == state_rows || !rows->status()));
      reports += rows->status() ? 0 : 1;
    }
    write_file(tables[i], good);
  }
  CHECK(reports > 5);
}

TEST_CASE("a state without CURRENT is refused and stays whole, however often it is opened") {
  TempDir dir;
  fill_many_tables(dir / "data");
  const std::string current = read_file(dir / "data" / "state" / "CURRENT");
  fs::remove(dir / "data" / "state" / "CURRENT");
  const auto before = files_in(dir / "data" / "state");
  std::string message;
  for (int start = 0; start < 3; ++start) {
    message = refusal(dir / "data", small_tables());
  }
  CHECK_SAYS(message, "CURRENT is missing");
  CHECK_SAYS(message, "write the line " + current.substr(0, current.size() - 1));
  CHECK(files_in(dir / "data" / "state").size() == before.size());
  write_file(dir / "data" / "state" / "CURRENT", current);
  CHECK(rows_of(*open(dir / "data", small_tables())).size() == state_rows);
}

TEST_CASE("no checkpoint begins while too many files wait for a compaction") {
  TempDir dir;
  const FaultyDisk disk;
  RocksDbOptions options;
  SUBCASE("one file each") {}
  SUBCASE("the files of one checkpoint count once") {
    options = small_tables();
    options.block_cache_bytes = 100 << 10;  // a state within the cache may have more files
  }
  options.env = disk.env.get();
  const auto store = open(dir / "data", options);
  disk.files->hold_compactions(true);
  int checkpoints = 0;
  while (!store->checkpoint_stalled() && checkpoints < 40) {
    checkpoint_round(*store, checkpoints++);
  }
  disk.files->hold_compactions(false);
  CHECK(checkpoints > 12);  // the first ones may already be in a lower level
  CHECK(checkpoints < 16);
  CHECK(happens_within(std::chrono::seconds(30), [&] { return !store->checkpoint_stalled(); }));
}

TEST_CASE("after a failed write of a compaction checkpoints go on") {
  TempDir dir;
  const FaultyDisk disk;
  RocksDbOptions options = small_tables();
  options.env = disk.env.get();
  const auto store = open(dir / "data", options);
  disk.files->fail(FaultyFiles::Call::write, std::string(FaultyFiles::compacted));
  for (int round = 0; round < 8; ++round) {
    const auto attempt = [&] {
      auto writer = store->begin_checkpoint(0);
      return writer && (*writer)->put(row_key(0), std::to_string(round)) && (*writer)->ingest();
    };
    CHECK(happens_within(std::chrono::seconds(10), attempt));
  }
  CHECK(happens_within(std::chrono::seconds(30), [&] { return disk.files->has_failed(); }));
  CHECK(happens_within(std::chrono::seconds(10), [&] {
    auto writer = store->begin_checkpoint(0);
    return writer && (*writer)->put(row_key(0), "last") && (*writer)->ingest();
  }));
  CHECK(must(store->get(row_key(0))) == "last");
}

TEST_CASE("a failed sync of the MANIFEST costs one checkpoint, not the state") {
  TempDir dir;
  const FaultyDisk disk;
  RocksDbOptions options;
  options.env = disk.env.get();
  const auto store = open(dir / "data", options);
  checkpoint(*store, 0, {{row_key(0), "first"}});
  std::size_t after = 0;
  SUBCASE("before the file is there") { after = 0; }
  SUBCASE("that names the file") { after = 1; }
  disk.files->fail(FaultyFiles::Call::sync, "MANIFEST", 1, after);
  CHECK_FALSE(written(*store, 0, {{row_key(0), "second"}})->ingest());
  REQUIRE(disk.files->has_failed());
  fs::copy(dir / "data", dir / "killed", fs::copy_options::recursive);
  CHECK(must(open(dir / "killed")->get(row_key(0))).has_value());
  checkpoint(*store, 0, {{row_key(0), "third"}});
  CHECK(must(store->get(row_key(0))) == "third");
}

TEST_CASE("the files of a large checkpoint become visible together or not at all") {
  TempDir dir;
  const FaultyDisk disk;
  RocksDbOptions options = small_tables();
  options.env = disk.env.get();
  const auto store = open(dir / "data", options);
  const auto count_rows = [](const Snapshot& snapshot) {
    int count = 0;
    for (const auto rows = snapshot.scan({}, meta_prefix); rows->valid(); rows->next()) {
      ++count;
    }
    return count;
  };
  disk.files->hold_compactions(true);
  checkpoint(*store, 0, {});  // only the last of the next files overlaps it
  auto file = written(*store, 0, rows_of_round(0));
  must(file->finish());
  CHECK(files_in(dir / "data" / "incoming", ".sst").size() > 10);
  SUBCASE("to a snapshot from the middle of the ingestion") {
    std::unique_ptr<Snapshot> middle;
    disk.files->before_syncs([&, syncs = std::make_shared<int>()] {
      if (++*syncs == 2) {
        middle = store->snapshot();
      }
    });
    CHECK(file->ingest());
    disk.files->before_syncs({});
    CHECK(count_rows(*middle) == 0);
    CHECK(count_rows(*store->snapshot()) == state_rows);
  }
  SUBCASE("after a failed sync of the MANIFEST and a crash") {
    // The syncs before the one that names the files differ between the versions of RocksDB.
    disk.files->before_syncs([&] {
      if (tables_of(dir / "data") > 10 && !disk.files->has_failed()) {
        disk.files->fail(FaultyFiles::Call::sync, "MANIFEST");
      }
    });
    CHECK_FALSE(file->ingest());
    disk.files->before_syncs({});
    CHECK(count_rows(*store->snapshot()) == 0);
    fs::copy(dir / "data", dir / "killed", fs::copy_options::recursive);
    CHECK(count_rows(*open(dir / "killed")->snapshot()) == state_rows);
  }
  file.reset();
  CHECK(files_in(dir / "data" / "incoming", ".sst").empty());
  disk.files->hold_compactions(false);
}

TEST_CASE("a snapshot in the middle of an ingestion does not wait, and has the rows of its W") {
  TempDir dir;
  const FaultyDisk disk;
  std::unique_ptr<RocksDbStore> store;
  std::vector<std::future<std::unique_ptr<Snapshot>>> snapshots;
  const auto ingester = std::this_thread::get_id();
  const auto take_snapshot = [&] {
    snapshots.push_back(std::async(std::launch::async, [&] { return store->snapshot(); }));
    CHECK(snapshots.back().wait_for(std::chrono::seconds(10)) == std::future_status::ready);
  };
  RocksDbOptions options;
  options.env = disk.env.get();
  options.failpoint = [&](std::string_view point) {
    if (point == "checkpoint visible" || point == "checkpoint refused") {
      take_snapshot();
    }
  };
  store = open(dir / "data", options);
  constexpr std::uint64_t fails = 3;
  disk.files->hold_compactions(true);  // they would sync the MANIFEST, too
  for (std::uint64_t position = 1; position <= fails; ++position) {
    CAPTURE(position);
    must(store->append(position, "record"));
    must(store->sync());
    const std::uint64_t before = store->state_position();
    const auto file = written(*store, position, {{row_key(0), std::to_string(position)}});
    must(file->finish());
    // The second sync commits the file. An earlier snapshot would give it a sequence number.
    disk.files->before_syncs([&, position, syncs = std::make_shared<int>()] {
      if (std::this_thread::get_id() == ingester && ++*syncs == 2) {
        take_snapshot();
        disk.files->fail(FaultyFiles::Call::sync, "MANIFEST", position == fails ? 1 : 0);
      }
    });
    CHECK(file->ingest().has_value() == (position != fails));
    disk.files->before_syncs({});
    std::vector<std::uint64_t> positions;
    for (auto& future : std::exchange(snapshots, {})) {
      const auto snapshot = future.get();
      CHECK(must(snapshot->get(row_key(0))).value_or("0") == std::to_string(snapshot->position()));
      positions.push_back(snapshot->position());
    }
    CHECK(positions == std::vector{before, position == fails ? before : position});
  }
  disk.files->hold_compactions(false);
}

}  // namespace
}  // namespace starling::test
