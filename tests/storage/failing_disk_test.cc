// A disk refuses the writes of RocksDB. The state must open afterwards, and RocksDB must not reach
// one of its assertions, which Debian's build has.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <string>

#include <doctest/doctest.h>

#include "storage/rocksdb/warning_log.h"
#include "storage/state_files.h"
#include "tests/storage/directory_helpers.h"
#include "tests/storage/faulty_files.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

// Makes RocksDB write files of each kind. Returns the rows of the checkpoints that succeeded.
Rows use_every_writer(Store& store) {
  Rows rows;
  for (int round = 0; round < 6; ++round) {
    const std::string key = member_key("s", std::to_string(round));
    auto writer = store.begin_checkpoint(0);
    if (writer && (*writer)->put(key, "v") && (*writer)->ingest()) {
      rows[key] = "v";
    }
  }
  (void)store.link_state_files();
  return rows;
}

TEST_CASE("a disk that fails for good at any write or sync gives errors, and loses no checkpoint") {
  for (const auto call : {FaultyFiles::Call::write, FaultyFiles::Call::sync}) {
    std::size_t after = 0;
    for (bool has_reached_fault = true; has_reached_fault; ++after) {
      CAPTURE(after);
      TempDir dir;
      const FaultyDisk disk;
      RocksDbOptions options;
      options.env = disk.env.get();
      disk.files->fail(call, "/", SIZE_MAX, after);
      Rows promised;
      if (const auto store = RocksDbStore::open(dir / "data", options)) {
        promised = use_every_writer(**store);
      }
      has_reached_fault = disk.files->has_reached_fault();
      CHECK(std::ranges::includes(rows_of(*open(dir / "data")), promised));
    }
    CHECK(after > 20);
  }
}

TEST_CASE("the state opens after RocksDB could neither write its MANIFEST nor begin a new one") {
  TempDir dir;
  const FaultyDisk disk;
  RocksDbOptions options;
  options.env = disk.env.get();
  auto store = open(dir / "data", options);
  checkpoint(*store, 0, {{member_key("s", "e"), "first"}});
  disk.files->fail(FaultyFiles::Call::write, "MANIFEST", SIZE_MAX);
  CHECK_FALSE(written(*store, 0, {})->ingest());
  SUBCASE("the new MANIFEST fails") {}
  SUBCASE("the new CURRENT fails") {
    disk.files->fail(FaultyFiles::Call::write, ".dbtmp", SIZE_MAX);
  }
  CHECK_FALSE(written(*store, 0, {})->ingest());
  (void)store->link_state_files();  // RocksDB then looks for obsolete files
  store.reset();
  CHECK(must(open(dir / "data")->get(member_key("s", "e"))) == "first");
}

TEST_CASE("RocksDB deletes old files again once a checkpoint has mended its MANIFEST") {
  TempDir dir;
  const FaultyDisk disk;
  RocksDbOptions options;
  options.env = disk.env.get();
  const auto store = open(dir / "data", options);
  for (int failures = 0; failures < 2; ++failures) {
    disk.files->fail(FaultyFiles::Call::sync, "MANIFEST", SIZE_MAX, 1);
    CHECK_FALSE(written(*store, 0, {})->ingest());
  }
  disk.files->fail(FaultyFiles::Call::sync, "MANIFEST", 0);
  checkpoint(*store, 0, {});
  CHECK(happens_within(std::chrono::seconds(30), [&] {
    return std::ranges::count_if(files_in(dir / "data" / "state"), [](const auto& file) {
             return file.filename().string().starts_with("MANIFEST");
           }) == 1;
  }));
}

TEST_CASE(
    "the log of RocksDB's warnings goes on after the disk has refused lines, and is bounded") {
  TempDir dir;
  const auto log = warning_log(dir / "LOG");
  std::filesystem::create_symlink("/dev/full", dir / "LOG");
  rocksdb::Warn(log, "lost");
  rocksdb::Error(log, "lost");
  std::filesystem::remove(dir / "LOG");
  rocksdb::Info(log, "no warning");
  rocksdb::Warn(log, "file %d", 7);
  CHECK(read_file(dir / "LOG").substr(19) == "Z [WARN] file 7\n");
  for (int i = 0; i < 2000; ++i) {
    rocksdb::Warn(log, "%5000d", i);
  }
  CHECK(std::filesystem::file_size(dir / "LOG") < 1'100'000);
  CHECK(std::filesystem::file_size(dir / "LOG.1") < 1'100'000);
}

}  // namespace
}  // namespace starling::test
