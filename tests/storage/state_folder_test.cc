// Links to the files of the state: they stay one exact checkpoint, and their damage is found.
#include "storage/rocksdb/state_folder.h"

#include <atomic>
#include <thread>

#include <doctest/doctest.h>

#include "tests/storage/directory_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

// All rows of one round have the same value.
void write_round(Store& store, std::uint64_t round, int rows = 100) {
  must(store.append(round, record(round)));
  must(store.sync());
  Changes changes;
  for (int i = 0; i < rows; ++i) {
    changes[member_key("set", std::to_string(i))] = std::to_string(round);
  }
  checkpoint(store, round, changes);
}

TEST_CASE("linked files keep their rows while the state goes on, and leave nothing behind") {
  TempDir dir;
  const auto store = open(dir / "data");
  write_round(*store, 1);
  const Rows then = rows_of(*store);
  auto files = must(store->link_state_files());
  const std::filesystem::path folder = files->folder();
  for (std::uint64_t round = 2; round <= 20; ++round) {
    write_round(*store, round);
  }
  const auto is_one_compacted = [&] {
    return std::ranges::any_of(files_in(folder, ".sst"), [](const auto& file) {
      return std::filesystem::hard_link_count(file) == 1;
    });
  };
  CHECK(happens_within(std::chrono::seconds(60), is_one_compacted));
  CHECK(must(files->open())->position() == 1);
  CHECK(rows_of(*must(files->open())) == then);
  CHECK(files_in(folder).size() == files->names().size());
  files.reset();
  CHECK(files_in(dir / "data" / "incoming").empty());
}

TEST_CASE("a compaction waits for a backup, but not until checkpoints stall") {
  TempDir dir;
  const auto store = open(dir / "data");
  const auto tables = [&] { return files_in(dir / "data" / "state", ".sst").size(); };
  auto delay = store->delay_compactions();
  for (std::uint64_t round = 1; round <= 6; ++round) {
    write_round(*store, round);
  }
  CHECK_FALSE(happens_within(std::chrono::seconds(1), [&] { return tables() < 6; }));
  SUBCASE("the backup ends") {
    delay.reset();
    write_round(*store, 7);
  }
  SUBCASE("more checkpoints come") {
    for (std::uint64_t round = 7; round <= 9; ++round) {
      write_round(*store, round);
    }
  }
  CHECK(happens_within(std::chrono::seconds(60), [&] { return tables() < 6; }));
}

TEST_CASE("the files of a state without a checkpoint have no rows") {
  TempDir dir;
  const auto store = open(dir / "data");
  const auto files = must(store->link_state_files());
  CHECK(rows_of(*must(files->open())).empty());
}

TEST_CASE("files that are linked beside checkpoints and compactions are those of one checkpoint") {
  TempDir dir;
  const auto store = open(dir / "data");
  write_round(*store, 1);
  std::atomic<bool> is_done = false;
  const std::jthread writer([&] {
    for (std::uint64_t round = 2; round <= 60; ++round) {
      write_round(*store, round);
    }
    is_done = true;
  });
  do {
    const auto files = must(store->link_state_files());
    const auto state = must(files->open());
    const Rows rows = rows_of(*state);
    REQUIRE(rows.size() == 100);
    REQUIRE(std::ranges::all_of(
        rows, [&](const auto& row) { return row.second == std::to_string(state->position()); }));
  } while (!is_done);
}

TEST_CASE("a changed byte of a linked file is found, or changes no row") {
  TempDir dir;
  const auto store = open(dir / "data");
  write_round(*store, 1, 1000);
  const Rows rows = rows_of(*store);
  const auto files = must(store->link_state_files());
  const auto is_sound = [&](const std::string& name) {
    return files->open() && files->check(name);
  };
  std::size_t found = 0;
  for (const std::string& name : files->names()) {
    REQUIRE(is_sound(name));
    const auto path = std::filesystem::path(files->folder()) / name;
    for (std::size_t at = 0; at < std::filesystem::file_size(path); at += 61) {
      CAPTURE(name);
      CAPTURE(at);
      flip_byte(path, at);
      if (is_sound(name)) {
        CHECK(rows_of(*must(files->open())) == rows);
      } else {
        ++found;
      }
      flip_byte(path, at);
    }
  }
  CHECK(found > 100);
}

TEST_CASE("a corrupt footer is an error, in a backup and at a start") {
  TempDir dir;
  write_round(*open(dir / "data"), 1, 5000);
  const auto table = std::ranges::max(files_in(dir / "data" / "state", ".sst"));
  std::string bytes = read_file(table);
  const std::size_t footer = bytes.size() - 53;
  SUBCASE("a huge block") { bytes.replace(footer + 1, 9, "\1\xFF\xFF\xFF\xFF\xFF\xFF\xFF\1"); }
  SUBCASE("no checksums") { bytes[footer] = 0; }
  SUBCASE("an old version") { bytes[footer + 41] = 1; }
  write_file(table, bytes);
  CHECK_SAYS(message_of(check_state_file(table)), "the footer of a table is corrupt");
  CHECK_SAYS(refusal(dir / "data"), "the footer of a table is corrupt");
}

}  // namespace
}  // namespace starling::test
