// The store on disk after damage (R5.4, section I of tests/bad-inputs.md).
#include <algorithm>
#include <random>

#include <doctest/doctest.h>

#include "storage/disk/log_segment.h"
#include "storage/disk/position_file.h"
#include "storage/rocksdb/rocksdb_store.h"
#include "tests/storage/directory_helpers.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

namespace fs = std::filesystem;

const RocksDbOptions accepting_loss = [] {
  RocksDbOptions options;
  options.accept_loss = true;
  return options;
}();

// The log segment with the latest records.
fs::path last_segment(const fs::path& data) {
  const auto files = files_in(data / "log", ".segment");
  REQUIRE_FALSE(files.empty());
  return *std::ranges::max_element(files);
}

// Damages the record at this position.
void tamper(const fs::path& data, std::uint64_t position) {
  for (const fs::path& file : files_in(data / "log", ".segment")) {
    const std::string bytes = read_file(file);
    const auto head = decode_segment_head(bytes);
    REQUIRE(head);
    const auto found = next_record(bytes, *head, segment_head_size, position - 1);
    if (found && found->position == position) {
      flip_byte(file, found->offset + record_head_size + 3);
      return;
    }
  }
  FAIL("there is no record at ", position);
}

TEST_CASE("a byte flipped in the middle of the log is refused") {
  TempDir dir;
  fill(dir / "data", 1000, 2);
  const fs::path segment = last_segment(dir / "data");
  flip_byte(segment, fs::file_size(segment) / 2);
  const auto message = refusal(dir / "data");
  CHECK_SAYS(message, "corrupt");
  CHECK_SAYS(message, "no valid record at");
  CHECK_SAYS(message, "--join");
  refusal(dir / "data");  // the refusal has changed nothing

  SUBCASE("a sole member continues with what precedes it") {
    const auto store = open(dir / "data", accepting_loss);
    REQUIRE(store->accepted_damage());
    const auto last = store->bounds().last;
    CHECK(last > 300);
    CHECK(last < 700);
    CHECK(must(store->read_record(last)) == record(last));
    must(store->append(last + 1, "new"));
    must(store->sync());
  }
}

TEST_CASE("a torn tail that was never synced is cut off") {
  TempDir dir;
  fill(dir / "data", 10, 2);
  {
    const auto store = open(dir / "data");
    for (std::uint64_t position = 11; position <= 20; ++position) {
      must(store->append(position, record(position)));
    }
  }
  fs::resize_file(last_segment(dir / "data"), fs::file_size(last_segment(dir / "data")) - 5);
  const auto store = open(dir / "data");
  CHECK(store->bounds().last == 19);
  must(store->append(20, "again"));
}

TEST_CASE("zeros behind the log do no harm") {
  TempDir dir;
  fill(dir / "data", 10, 2);
  fs::resize_file(last_segment(dir / "data"), fs::file_size(last_segment(dir / "data")) + 100'000);
  CHECK(open(dir / "data")->bounds().last == 10);
}

TEST_CASE("a lost tail that was synced is damage, which a sole member may accept") {
  TempDir dir;
  fill(dir / "data", 10, 2);
  fs::resize_file(last_segment(dir / "data"), fs::file_size(last_segment(dir / "data")) - 5);
  const auto message = refusal(dir / "data");
  CHECK_SAYS(message, "ends at 9");
  CHECK_SAYS(message, "10 was synced");
  CHECK_SAYS(message, "--accept-loss");
  {
    const auto store = open(dir / "data", accepting_loss);
    CHECK_SAYS(store->accepted_damage().value_or(""), "10 was synced");
    CHECK(store->bounds().last == 9);
    must(store->append(10, "new"));
  }
  // The damage was accepted once, and the directory is intact from then on.
  const auto store = open(dir / "data");
  CHECK_FALSE(store->accepted_damage());
  CHECK(must(store->read_record(10)) == "new");
}

TEST_CASE("an emptied log that held more than the state is damage") {
  TempDir dir;
  fill(dir / "data", 10, 4);
  fs::remove_all(dir / "data" / "log");
  CHECK_SAYS(refusal(dir / "data"), "10 was synced");
  const auto store = open(dir / "data", accepting_loss);
  CHECK(store->bounds().first == 5);
  CHECK(store->bounds().last == 4);
  must(store->append(5, "new"));
}

TEST_CASE("an emptied log that held no more than the state continues after it") {
  TempDir dir;
  fill(dir / "data", 10, 10);
  fs::remove_all(dir / "data" / "log");
  for (std::uint64_t next = 11; next <= 12; ++next) {
    const auto store = open(dir / "data");
    CHECK(store->bounds().first == 11);
    CHECK(store->bounds().last == next - 1);
    must(store->append(next, record(next)));
    must(store->sync());
  }
  CHECK(must(open(dir / "data")->read_record(11)) == record(11));
}

TEST_CASE("a log that ends before the state is damage") {
  TempDir dir;
  fill(dir / "data", 5, 2);
  fs::copy(dir / "data" / "log", dir / "old log", fs::copy_options::recursive);
  {
    const auto store = open(dir / "data");
    must(store->append(6, record(6)));
    must(store->sync());
    checkpoint(*store, 6, {});
  }
  fs::remove_all(dir / "data" / "log");
  fs::rename(dir / "old log", dir / "data" / "log");
  CHECK_SAYS(refusal(dir / "data"), "ends at 5, before the state at 6");
  const auto store = open(dir / "data", accepting_loss);
  CHECK(store->bounds().first == 7);
  must(store->append(7, "new"));
}

TEST_CASE("a log that begins after the state is damage") {
  TempDir dir;
  fill(dir / "data", 5, 3);
  must(open(dir / "data")->truncate(4));
  fs::remove_all(dir / "data" / "state");
  CHECK_SAYS(refusal(dir / "data"), "begins at 4 but the state ends at 0");
  const auto store = open(dir / "data", accepting_loss);
  CHECK(store->bounds().first == 1);
  CHECK(store->bounds().last == 0);
  must(store->append(1, "new"));
}

TEST_CASE("a lost state is rebuilt where the log still has everything") {
  TempDir dir;
  fill(dir / "data", 5, 3);
  fs::remove_all(dir / "data" / "state");
  const auto store = open(dir / "data");
  CHECK(store->state_position() == 0);
  CHECK(must(store->read_record(1)) == record(1));
}

TEST_CASE("a gap after the state is damage") {
  TempDir dir;
  fill(dir / "data", 9, 3);
  tamper(dir / "data", 7);
  CHECK_SAYS(refusal(dir / "data"), "no valid record at 7 of 4..9");
  {
    const auto store = open(dir / "data", accepting_loss);
    CHECK(store->bounds().last == 6);
    must(store->append(7, "new"));
    must(store->sync());
  }
  CHECK(must(open(dir / "data")->read_record(7)) == "new");
}

TEST_CASE("records behind a gap that was never synced are a torn tail") {
  TempDir dir;
  fill(dir / "data", 9, 3);
  std::uint64_t gap = 0;
  SUBCASE("in the middle") { gap = 7; }
  SUBCASE("right after the state") { gap = 4; }
  SUBCASE("nothing before the gap is left in the log") {
    must(open(dir / "data")->truncate(4));
    gap = 4;
  }
  tamper(dir / "data", gap);
  write_file(dir / "data" / "outside", encode_position(gap - 1));
  {
    const auto store = open(dir / "data");
    CHECK(store->bounds().last == gap - 1);
    must(store->append(gap, "new"));
    must(store->sync());
  }
  const auto store = open(dir / "data");
  CHECK(store->bounds().last == gap);
  CHECK(must(store->read_record(gap)) == "new");
  CHECK(must(store->read_record(gap + 1)) == std::nullopt);
}

TEST_CASE("a record proves what was synced before it, however far the outside position lags") {
  TempDir dir;
  {
    const auto store = open(dir / "data");
    for (std::uint64_t position = 1; position <= 9; ++position) {
      must(store->append(position, record(position)));
      if (position == 5) {
        must(store->sync());
      }
    }
  }
  write_file(dir / "data" / "outside", encode_position(1));
  SUBCASE("synced records are missing") {
    tamper(dir / "data", 4);
    CHECK_SAYS(refusal(dir / "data"), "no valid record at 4 of 1..9");
  }
  SUBCASE("unsynced records are missing") {
    tamper(dir / "data", 7);
    CHECK(open(dir / "data")->bounds().last == 6);
  }
}

TEST_CASE("a gap in what the state already has is an error when it is read") {
  TempDir dir;
  fill(dir / "data", 9, 8);
  tamper(dir / "data", 4);
  const auto store = open(dir / "data");
  const auto read = store->read_record(4);
  REQUIRE_FALSE(read.has_value());
  CHECK(read.error().code == StoreError::Code::corruption);
  CHECK(must(store->read_record(5)) == record(5));
}

TEST_CASE("without a believable outside position nothing proves that the log is complete") {
  TempDir dir;
  fill(dir / "data", 5, 3);
  SUBCASE("missing") { fs::remove(dir / "data" / "outside"); }
  SUBCASE("emptied") { write_file(dir / "data" / "outside", ""); }
  SUBCASE("altered") { flip_byte(dir / "data" / "outside", 19); }
  CHECK_SAYS(refusal(dir / "data"), "outside");
  open(dir / "data", accepting_loss);
  CHECK(open(dir / "data")->bounds().last == 5);
}

TEST_CASE("an outside position that lags is no damage") {
  TempDir dir;
  fill(dir / "data", 5, 3);
  write_file(dir / "data" / "outside", encode_position(1));
  CHECK(open(dir / "data")->bounds().last == 5);
  CHECK(read_file(dir / "data" / "outside") == encode_position(5));
}

TEST_CASE("a flipped byte in a state file makes reads fail, never rows vanish") {
  TempDir dir;
  constexpr int rows = 20'000;
  std::mt19937 random(7);
  {
    const auto store = open(dir / "data");
    Changes changes;
    for (int i = 0; i < rows; ++i) {
      std::string value(64, '\0');
      std::ranges::generate(value, [&] { return static_cast<char>(random()); });
      changes[member_key("set", std::to_string(i))] = value;
    }
    checkpoint(*store, 0, changes);
  }
  const auto files = files_in(dir / "data" / "state", ".sst");
  const auto size = [](const fs::path& file) { return fs::file_size(file); };
  const fs::path full = *std::ranges::max_element(files, {}, size);
  flip_byte(full, fs::file_size(full) / 2);
  const auto store = open(dir / "data");
  int found = 0;
  int damaged = 0;
  for (int i = 0; i < rows; ++i) {
    const auto row = store->get(member_key("set", std::to_string(i)));
    if (!row) {
      CHECK(row.error().code == StoreError::Code::corruption);
      ++damaged;
    } else {
      REQUIRE(row->has_value());
      ++found;
    }
  }
  CHECK(damaged > 0);
  CHECK(found + damaged == rows);
  MESSAGE(damaged, " of ", rows, " reads failed with corruption");

  const auto it = store->snapshot()->scan({}, {});
  while (it->valid()) {
    it->next();
  }
  REQUIRE_FALSE(it->status().has_value());
  CHECK(it->status().error().code == StoreError::Code::corruption);
}

TEST_CASE("missing or corrupt files are named") {
  TempDir dir;
  fill(dir / "data", 5, 3);
  std::string culprit;
  SUBCASE("state file") {
    culprit = files_in(dir / "data" / "state", ".sst")[0].stem().string();
    fs::remove(dir / "data" / "state" / (culprit + ".sst"));
  }
  SUBCASE("facts") {
    culprit = "facts";
    write_file(dir / "data" / culprit, "nonsense");
  }
  SUBCASE("no facts") {
    culprit = "facts";
    fs::remove(dir / "data" / culprit);
  }
  SUBCASE("floor of the log") {
    culprit = "floor";
    write_file(dir / "data" / "log" / culprit, "nonsense");
  }
  const auto store = RocksDbStore::open(dir / "data");
  REQUIRE_FALSE(store.has_value());
  CHECK_SAYS(store.error().message, culprit);
}

}  // namespace
}  // namespace starling::test
