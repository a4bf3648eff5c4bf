// Tests of the log segments that go beyond the tests of the store.
#include "storage/disk/segment_log.h"

#include <fcntl.h>
#include <fstream>
#include <random>
#include <set>

#include <doctest/doctest.h>

#include "storage/disk/page_writer.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t small_segment = 16 << 10;

std::unique_ptr<SegmentLog> open_log(const fs::path& path, std::uint64_t w = 0) {
  auto log = must(SegmentLog::open(path, {small_segment, {}}));
  const auto found = must(log->examine(w));
  REQUIRE_FALSE(found.gap);
  must(log->begin(found.bounds, w));
  return log;
}

std::string random_record(std::uint64_t position) {
  std::mt19937_64 random(position);
  return std::to_string(position) +
         std::string(random() % 100 == 0 ? random() % 100'000 : random() % 600,
                     static_cast<char>(random()));
}

void append_many(SegmentLog& log, std::uint64_t count) {
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::uint64_t next = log.bounds().last + 1;
    must(log.append(next, random_record(next)));
  }
}

std::set<std::string> segment_files(const fs::path& log) {
  std::set<std::string> names;
  for (const auto& entry : fs::directory_iterator(log)) {
    if (entry.path().extension() == ".segment") {
      names.insert(entry.path().filename());
    }
  }
  return names;
}

TEST_CASE("records are read in any order, from many segments, while others are appended") {
  TempDir dir;
  auto log = open_log(dir / "log");
  std::mt19937_64 random(5);
  for (int round = 0; round < 40; ++round) {
    append_many(*log, 50);
    if (round % 13 == 12) {
      log.reset();
      log = open_log(dir / "log", random() % (50 * (round + 1)));
    }
    std::uint64_t position = 1;
    for (int i = 0; i < 100; ++i) {
      position = random() % 3 == 0 ? 1 + random() % log->bounds().last
                                   : std::min(position + 1, log->bounds().last);
      const bool same = must(log->read_record(position)) == random_record(position);
      REQUIRE(same);
    }
  }
  CHECK(segment_files(dir / "log").size() > 20);
}

TEST_CASE("files of truncated records are used again, and their old records are never seen") {
  TempDir dir;
  auto log = open_log(dir / "log");
  std::set<std::string> ever;
  for (int round = 0; round < 60; ++round) {
    append_many(*log, 100);
    must(log->sync());
    must(log->truncate(log->bounds().last - 10));
    ever.merge(segment_files(dir / "log"));
    if (round % 7 == 6) {  // after a kill, the current segment keeps the old bytes behind its end
      const fs::path copy = dir / ("copy" + std::to_string(round));
      fs::copy(dir / "log", copy);
      const auto again = open_log(copy, log->bounds().last - 5);
      CHECK(again->bounds().first == log->bounds().first);
      CHECK(again->bounds().last == log->bounds().last);
      const std::uint64_t next = again->bounds().last + 1;
      must(again->append(next, "next"));
      CHECK(must(again->read_record(next)) == "next");
    }
  }
  CHECK(ever.size() < 250);  // without reuse there would be some 400 files
  CHECK(segment_files(dir / "log").size() < 20);
}

TEST_CASE("the log asks for its next file in time, so that an append makes none") {
  TempDir dir;
  auto log = open_log(dir / "log");
  const std::string record(500, 'x');
  must(log->append(1, record));
  CHECK_FALSE(log->take_file_request());  // a node with few writes needs one file
  std::size_t requests = 0;
  std::uint64_t last = 1;
  while (requests < 5) {
    CHECK_FALSE(log->wants_space(record.size()));
    must(log->append(++last, record));
    REQUIRE(segment_files(dir / "log").size() == 1 + requests);
    if (log->take_file_request()) {
      ++requests;
      log->prepare_file();
    }
  }
  SUBCASE("a start after a kill finds all records, and uses the empty file") {
    fs::copy(dir / "log", dir / "copy");
    const auto again = open_log(dir / "copy");
    CHECK(must(again->read_record(last)) == record);
    must(again->append(last + 1, "next"));
    CHECK(segment_files(dir / "copy") == segment_files(dir / "log"));
  }
  SUBCASE("an idle node deletes the empty file") {
    REQUIRE(log->has_spares());
    must(log->delete_spares());
    CHECK(segment_files(dir / "log").size() == requests);
  }
  SUBCASE("a stop deletes the empty file") {
    log.reset();
    CHECK(segment_files(dir / "log").size() == requests);
  }
}

TEST_CASE("a log without records gives up its last segment, and goes on at the next position") {
  TempDir dir;
  auto log = open_log(dir / "log");
  append_many(*log, 3);
  must(log->sync());
  must(log->truncate(4));
  REQUIRE(log->has_spares());
  SUBCASE("in the same process") {
    must(log->delete_spares());
    CHECK(segment_files(dir / "log").empty());
    CHECK(must(log->sync()) == 3);
  }
  SUBCASE("after a restart") {
    must(log->delete_spares());
    log.reset();
    log = open_log(dir / "log", 3);
  }
  SUBCASE("unless a record comes first") {}
  must(log->append(4, "next"));
  must(log->delete_spares());
  CHECK(must(log->sync()) == 4);
  log.reset();
  CHECK(must(open_log(dir / "log", 3)->read_record(4)) == "next");
}

TEST_CASE("spare files are deleted, and the log goes on without them") {
  TempDir dir;
  auto log = open_log(dir / "log");
  append_many(*log, 300);
  must(log->sync());
  CHECK_FALSE(log->has_spares());
  must(log->truncate(300));
  REQUIRE(log->has_spares());
  must(log->delete_spares());
  CHECK_FALSE(log->has_spares());
  CHECK(segment_files(dir / "log").size() == 1);
  append_many(*log, 300);
  log.reset();
  log = open_log(dir / "log", 299);
  for (std::uint64_t position = 300; position <= 600; ++position) {
    CHECK(must(log->read_record(position)) == random_record(position));
  }
}

TEST_CASE("a record that is longer than a segment has a file of its own") {
  TempDir dir;
  auto log = open_log(dir / "log");
  const std::string huge(1 << 20, 'h');
  must(log->append(1, "a"));
  must(log->append(2, huge));
  must(log->append(3, "b"));
  log.reset();
  log = open_log(dir / "log");
  CHECK(log->bounds().last == 3);
  const bool same = must(log->read_record(2)) == huge;
  CHECK(same);
  CHECK(must(log->read_record(3)) == "b");
}

TEST_CASE("where every page is synced often, blocks are written before they are needed") {
  TempDir dir;
  const auto blocks_written = [&](std::uint64_t syncs_between) {
    const fs::path path = dir / std::to_string(syncs_between);
    const auto file = std::make_shared<const FileDescriptor>(
        ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
    PageWriter writer(file, path, 1 << 20, /*written=*/false);
    std::string all;
    for (std::uint64_t i = 1; i <= 100; ++i) {
      const std::string bytes(i * 7, static_cast<char>(i));
      must(writer.put(bytes));
      must(writer.flush(i * syncs_between));
      all += bytes;
    }
    std::ifstream in(path, std::ios::binary);
    const std::string there{std::istreambuf_iterator<char>(in), {}};
    CHECK(writer.end() == all.size());
    const bool same = there.substr(0, all.size()) == all &&
                      there.find_first_not_of('\0', all.size()) == std::string::npos;
    CHECK(same);
    return there.size();
  };
  CHECK(blocks_written(0) == whole_pages(7 * 100 * 101 / 2));
  CHECK(blocks_written(1) > 256 << 10);
}

}  // namespace
}  // namespace starling::test
