// A state transfer takes a missing row for a deleted one (R7.1). So no fault of a disk may remove a
// row without an error. These tests try each kind of fault on each file of the state.
#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "storage/rocksdb/rocksdb_store.h"
#include "storage/rocksdb/state_folder.h"
#include "tests/storage/directory_helpers.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t sector = 512;

// A data directory, and the rows that it had after each checkpoint. No compaction runs before the
// fourth checkpoint of a test.
class StateWithHistory {
 public:
  StateWithHistory() {
    write_checkpoint({{member_key("set", "first"), "value"}});
    must(compact_fully(*store_));
  }

  void write_checkpoint(const Changes& changes) {
    append(*store_, "record");
    must(store_->sync());
    checkpoint(*store_, store_->bounds().last, changes);
    rows_at_[store_->bounds().last] = rows_of(*store_);
  }
  void truncate_log() { must(store_->truncate(store_->bounds().last + 1)); }
  void close() { store_.reset(); }

  [[nodiscard]] fs::path data() const { return dir_ / "data"; }
  [[nodiscard]] fs::path state() const { return data() / "state"; }
  [[nodiscard]] fs::path manifest() const {
    const std::string line = read_file(state() / "CURRENT");
    return state() / line.substr(0, line.size() - 1);
  }

  // Reads all rows, and returns the error if there is one. They may be the rows of an earlier
  // checkpoint: a start replays the log behind it, or is refused.
  [[nodiscard]] std::string read_all() {
    const auto snapshot = open_state_folder(state());
    if (!snapshot) {
      return snapshot.error().message;
    }
    const auto scan = (*snapshot)->scan({}, {});
    Rows rows;
    for (; scan->valid(); scan->next()) {
      rows.emplace(scan->key(), scan->value());
    }
    if (const auto read = scan->status(); !read) {
      return read.error().message;
    }
    const Rows& written = rows_at_[(*snapshot)->position()];
    CHECK_MESSAGE((rows == written), rows.size(), " rows were read, ", written.size(), " written");
    return {};
  }

 private:
  TempDir dir_;
  std::unique_ptr<RocksDbStore> store_ = open(data());
  std::map<std::uint64_t, Rows> rows_at_;
};

// The values do not compress, so that the tables of all rounds have their blocks at equal offsets.
Changes rows_of_round(unsigned round) {
  std::mt19937 random(round);
  Changes changes;
  for (int i = 100; i < 140; ++i) {
    std::string value(200, '\0');
    std::ranges::generate(value, [&] { return static_cast<char>(random()); });
    changes[member_key("set", std::to_string(i * 10 + static_cast<int>(round)))] = value;
  }
  return changes;
}

TEST_CASE_FIXTURE(StateWithHistory, "no fault in a file of the state removes a row in silence") {
  for (unsigned round = 1; round <= 3; ++round) {
    write_checkpoint(rows_of_round(round));
  }
  close();
  REQUIRE(read_all() == "");

  std::vector<fs::path> files = files_in(state(), ".sst");
  files.push_back(manifest());
  files.push_back(state() / "CURRENT");
  const std::size_t flip_distance = std::getenv("STARLING_DEEP") != nullptr ? 1 : 61;
  int errors = 0;
  for (const fs::path& file : files) {
    const std::string good = read_file(file);
    const auto try_fault = [&](std::string_view fault, std::size_t at, const std::string& bytes) {
      INFO(file.filename().string(), ": ", fault, " at ", at);
      write_file(file, bytes);
      errors += read_all().empty() ? 0 : 1;
      write_file(file, good);
    };
    for (std::size_t at = 0; at < good.size(); at += flip_distance) {
      const auto flipped = static_cast<char>(good[at] ^ (1 << (at % 8)));
      try_fault("a flipped bit", at, std::string(good).replace(at, 1, 1, flipped));
    }
    for (std::size_t at = 0; at < good.size(); at += sector) {
      const std::size_t size = std::min(sector, good.size() - at);
      try_fault("cut", at, good.substr(0, at));
      try_fault("zeros", at, std::string(good).replace(at, size, size, '\0'));
    }
    for (const fs::path& other : files) {
      const std::string foreign = read_file(other);
      try_fault("the content of " + other.filename().string(), 0, foreign);
      for (std::size_t at = 0; at + sector <= std::min(good.size(), foreign.size()); at += sector) {
        try_fault("a sector of " + other.filename().string(), at,
                  std::string(good).replace(at, sector, foreign, at, sector));
      }
    }
  }
  CHECK(errors > 600);
}

TEST_CASE_FIXTURE(StateWithHistory, "a record of the MANIFEST with another type is an error") {
  constexpr std::size_t type_offset = 6;
  const fs::path file = manifest();
  const std::size_t record = fs::file_size(file);
  write_checkpoint(rows_of_round(1));
  close();
  std::string bytes = read_file(file);
  for (int type = 5; type < 256; ++type) {
    CAPTURE(type);
    bytes[record + type_offset] = static_cast<char>(type);
    write_file(file, bytes);
    const std::string error = read_all();
    CHECK_SAYS(error, file.string());
  }
}

// To RocksDB, a last record that is longer than the file is torn. Only the log shows the loss.
TEST_CASE_FIXTURE(StateWithHistory, "a refused start keeps the table of a corrupt last record") {
  constexpr std::size_t high_byte_of_size = 5;
  const fs::path file = manifest();
  const std::size_t record = fs::file_size(file);
  write_checkpoint(rows_of_round(1));
  truncate_log();
  close();

  flip_byte(file, record + high_byte_of_size);
  const std::string error = refusal(data());
  CHECK_SAYS(error, "records between are lost");
  REQUIRE(manifest() == file);
  flip_byte(file, record + high_byte_of_size);
  CHECK(read_all() == "");
  CHECK(open(data())->snapshot()->position() == 2);
}

// RocksDB takes zeros in place of a record for padding, and continues at the next multiple of
// 32 KiB. It notices the gap only if a record spans that offset.
TEST_CASE_FIXTURE(StateWithHistory, "a checkpoint that is zeroed in the MANIFEST is an error") {
  constexpr std::size_t block = 32 << 10;
  const auto key_of_size = [](char name, std::size_t size) {
    return Changes{{member_key("set", std::string(size, name)), "value"}};
  };
  // The record of a table has its first key, so the size of that key decides where it ends.
  const std::size_t before_first = fs::file_size(manifest());
  write_checkpoint(key_of_size('a', 20'000));
  const std::size_t before_second = fs::file_size(manifest());
  const std::size_t overhead = before_second - before_first - 20'000;
  write_checkpoint(key_of_size('b', block - before_second - overhead - 3));
  const std::size_t padding = block - fs::file_size(manifest());
  REQUIRE(padding < 7);
  write_checkpoint(key_of_size('c', 1));
  close();
  REQUIRE(read_all() == "");

  const fs::path file = manifest();
  const std::string zeroed = read_file(file).replace(before_second, sector, sector, '\0');
  SUBCASE("if later ones follow") {
    write_file(file, zeroed);
    const std::string error = read_all();
    CHECK_SAYS(error, file.string());
    const std::string at_start = refusal(data());
    CHECK_SAYS(at_start, file.string());
    CHECK_SAYS(at_start, "--join");
  }
  SUBCASE("but not if it is the last one, as after a power cut") {
    write_file(file, zeroed.substr(0, block));
    CHECK(read_all() == "");
    CHECK(open(data())->snapshot()->position() == 2);
  }
}

}  // namespace
}  // namespace starling::test
