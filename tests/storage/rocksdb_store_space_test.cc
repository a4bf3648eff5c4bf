// The store on a disk that fills up.
#include <algorithm>
#include <chrono>
#include <random>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <thread>

#include <doctest/doctest.h>

#include "storage/rocksdb/rocksdb_store.h"
#include "tests/storage/directory_helpers.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/skip.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

namespace fs = std::filesystem;

std::uint64_t bytes_in(const fs::path& directory) {
  std::uint64_t sum = 0;
  for (const auto& entry : fs::directory_iterator(directory)) {
    std::error_code ignored;  // RocksDB deletes files in the background
    const auto size = entry.file_size(ignored);
    sum += ignored ? 0 : size;
  }
  return sum;
}

// Rows that no compression makes smaller, 64 KiB each.
Changes large_rows(int from, int to) {
  Changes changes;
  for (int i = from; i < to; ++i) {
    std::mt19937 random(static_cast<unsigned>(i));
    std::string bytes(64 << 10, '\0');
    std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
    changes[member_key("s", std::to_string(1'000 + i))] = std::move(bytes);
  }
  return changes;
}

// False if a compaction has taken the room meanwhile.
bool succeeds(Store& store, const Changes& changes) {
  const auto writer = store.begin_checkpoint(0);
  return writer &&
         std::ranges::all_of(
             changes,
             [&](const auto& row) { return (*writer)->put(row.first, *row.second).has_value(); }) &&
         (*writer)->ingest();
}

// A file system of 64 MiB in memory, which the destructor removes.
struct SmallDisk {
  explicit SmallDisk(fs::path where) : path(std::move(where)) {
    fs::create_directory(path);
    mounted = ::mount("tmpfs", path.c_str(), "tmpfs", 0, "size=64m") == 0;
  }
  ~SmallDisk() {
    if (mounted) {
      ::umount(path.c_str());
    }
  }
  SmallDisk(const SmallDisk&) = delete;
  SmallDisk& operator=(const SmallDisk&) = delete;

  [[nodiscard]] std::uint64_t free_bytes() const { return fs::space(path).available; }

  fs::path path;
  bool mounted = false;
};

TEST_CASE("below the reserve the store says so and keeps working, so that it can make room") {
  TempDir dir;
  struct statvfs disk{};
  REQUIRE(::statvfs(dir.path().c_str(), &disk) == 0);
  RocksDbOptions options;
  options.free_space_reserve_bytes = std::uint64_t{disk.f_bavail} * disk.f_frsize * 2;
  const auto store = open(dir / "data", options);
  CHECK_FALSE(store->has_room(0));
  must(store->append(1, "a"));
  must(store->sync());
  checkpoint(*store, 1, {});
  must(store->truncate(2));
}

TEST_CASE("a disk that is nearly full is refused at open") {
  TempDir dir;
  RocksDbOptions options;
  options.free_space_reserve_bytes = UINT64_MAX;
  const auto store = RocksDbStore::open(dir / "data", options);
  REQUIRE_FALSE(store.has_value());
  CHECK(store.error().code == StoreError::Code::no_space);
}

TEST_CASE("a disk that fills up turns writes into errors, and nothing is lost") {
  TempDir dir;
  const SmallDisk disk(dir / "disk");
  if (!disk.mounted) {
    skip("mounting a small disk needs root");
    return;
  }
  std::uint64_t appended = 0;
  std::uint64_t before_low = 0;
  {
    const auto store = open(dir / "disk" / "data");  // reserve 16 MiB
    CHECK(store->has_room(0));
    CHECK_FALSE(store->has_room(64 << 20));
    std::mt19937 random(13);
    std::string bytes(1 << 20, '\0');
    std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
    for (;;) {
      before_low += store->has_room(0) ? 1 : 0;
      const auto written = store->append(appended + 1, bytes);
      if (!written) {
        CHECK_SAYS(written.error().message, "nearly full");
        CHECK(written.error().code == StoreError::Code::no_space);
        break;
      }
      ++appended;
      REQUIRE(appended < 64);
      // The free space is queried only every 100 ms.
      std::this_thread::sleep_for(std::chrono::milliseconds(101));
    }
    CHECK_FALSE(store->has_room(0));
    must(store->sync());
  }
  CHECK(before_low < appended);  // writes were refused before the disk was full
  {
    RocksDbOptions options;
    options.free_space_reserve_bytes = 0;
    CHECK(open(dir / "disk" / "data", options)->bounds().last == appended);
  }
}

// The state takes more than half of the disk, so its compaction does not fit beside it.
TEST_CASE(
    "a compaction that lacks room leaves the reserve alone and waits until deletes have come") {
  TempDir dir;
  const SmallDisk disk(dir / "disk");
  if (!disk.mounted) {
    skip("mounting a small disk needs root");
    return;
  }
  RocksDbOptions options;
  options.free_space_reserve_bytes = 4 << 20;
  const auto store = open(disk.path / "data", options);
  constexpr int rows_at_once = 64;  // 4 MiB
  int rows = 0;
  while (rows < 9 * rows_at_once) {
    REQUIRE(happens_within(std::chrono::seconds(30), [&] { return store->has_room(8 << 20); }));
    rows += succeeds(*store, large_rows(rows, rows + rows_at_once)) ? rows_at_once : 0;
  }
  REQUIRE(happens_within(std::chrono::seconds(30), [&] { return !store->has_room_to_grow(0); }));

  // After the last attempt nothing is tried again and again.
  const auto stays_as_it_is = [&] {
    const std::uint64_t before = disk.free_bytes();
    bool same = true;
    for (int i = 0; same && i < 300; ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
      same = disk.free_bytes() == before;
    }
    return same;
  };
  REQUIRE(happens_within(std::chrono::seconds(30), stays_as_it_is));
  // Earlier the disk may have had less than the reserve: the checkpoints of this test have no
  // records in the log, so a compaction that runs beside one leaves no room for it.
  CHECK(store->has_room(0));
  CHECK(store->has_room_to_delete(0));

  // A new row causes another attempt, which has the disk to itself.
  checkpoint(*store, 0, large_rows(0, 1));
  std::uint64_t min_free = disk.free_bytes();
  for (int i = 0; i < 2000; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    min_free = std::min(min_free, disk.free_bytes());
  }
  CHECK(min_free > *options.free_space_reserve_bytes * 3 / 4);
  REQUIRE(happens_within(std::chrono::seconds(30), stays_as_it_is));
  const std::uint64_t free = disk.free_bytes();

  Changes deletes = large_rows(0, rows * 2 / 3);
  for (auto& [key, value] : deletes) {
    value.reset();
  }
  checkpoint(*store, 0, deletes);
  CHECK(happens_within(std::chrono::seconds(30), [&] { return store->has_room_to_grow(0); }));
  CHECK(happens_within(std::chrono::seconds(10),
                       [&] { return disk.free_bytes() > free + (10 << 20); }));
  CHECK(rows_of(*store).size() == static_cast<std::size_t>(rows) - deletes.size());
}

TEST_CASE("truncation gives disk space back") {
  TempDir dir;
  RocksDbOptions options;
  options.log_segment_bytes = 256 << 10;
  const auto store = open(dir / "data", options);
  std::mt19937 random(11);
  std::string bytes(10'000, '\0');
  for (std::uint64_t position = 1; position <= 2'000; ++position) {
    std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
    must(store->append(position, bytes));
  }
  must(store->sync());
  checkpoint(*store, 2'000, {});
  const std::uint64_t full = bytes_in(dir / "data" / "log");
  CHECK(full > 15'000'000);
  must(store->truncate(1'990));
  CHECK(bytes_in(dir / "data" / "log") < full / 4);
  CHECK(store->bounds().first == 1'990);
  CHECK(must(store->read_record(1'990)).has_value());
}

}  // namespace
}  // namespace starling::test
