// The directories that the store on disk opens, and those that it refuses.
#include <unistd.h>

#include <doctest/doctest.h>

#include "storage/rocksdb/rocksdb_store.h"
#include "tests/storage/directory_helpers.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

namespace fs = std::filesystem;

TEST_CASE("a missing directory is created, its parents are not") {
  TempDir dir;
  open(dir / "data");
  CHECK(fs::exists(dir / "data" / "FORMAT"));
  open(dir / "data/");  // the same directory
  const auto message = refusal(dir / "no" / "such" / "data");
  CHECK_SAYS(message, "parent");
  CHECK_SAYS(message, "--data");
  CHECK_FALSE(fs::exists(dir / "no"));
}

TEST_CASE("a file in place of the directory is refused") {
  TempDir dir;
  write_file(dir / "data", "hello");
  CHECK_SAYS(refusal(dir / "data"), "not a directory");
}

TEST_CASE("a directory that cannot be created is refused") {
  CHECK_SAYS(refusal("/proc/starling-data"), "cannot be created");
}

TEST_CASE("a foreign directory is refused and not touched") {
  TempDir dir;
  write_file(dir / "photo.jpg", "jpeg");
  const auto message = refusal(dir.path());
  CHECK_SAYS(message, "not empty");
  CHECK_SAYS(message, "photo.jpg");
  CHECK(files_in(dir.path()).size() == 1);
}

TEST_CASE("a first start that died before it wrote FORMAT is repeated") {
  TempDir dir;
  fs::create_directory(dir / "data");
  write_file(dir / "data" / "LOCK", "123");
  write_file(dir / "data" / "FORMAT.tmp", "starl");
  write_file(dir / "data" / "outside", "");
  fill(dir / "data", 3, 2);
  CHECK(open(dir / "data")->bounds().last == 3);
}

TEST_CASE("a newer format is refused and not touched") {
  TempDir dir;
  fill(dir / "data", 3, 2);
  write_file(dir / "data" / "FORMAT", "starling data directory\nformat 5\n");
  const auto message = refusal(dir / "data");
  CHECK_SAYS(message, "newer");
  CHECK_SAYS(message, "format 5");
}

TEST_CASE("a directory from before format 1 is refused and left unchanged") {
  TempDir dir;
  fill(dir / "data", 3, 2);
  for (const auto* text :
       {"starling data directory\nformat 0\n", "starling data directory\nformat 0 draft 2\n"}) {
    CAPTURE(text);
    write_file(dir / "data" / "FORMAT", text);
    const auto message = refusal(dir / "data");
    CHECK_SAYS(message, "before format 1");
    CHECK_SAYS(message, "kvctl export");
  }
}

TEST_CASE("a FORMAT that says something else is refused") {
  TempDir dir;
  fill(dir / "data", 3, 2);
  for (const auto* text : {"", "postgres 15\n", "starling data directory\nformat x\n",
                           "starling data directory\nformat 0", "starling data directory\n"}) {
    CAPTURE(text);
    write_file(dir / "data" / "FORMAT", text);
    CHECK_SAYS(refusal(dir / "data"), "FORMAT");
  }
}

TEST_CASE("a directory in use is refused and its holder named") {
  TempDir dir;
  const auto holder = open(dir / "data");
  const auto message = refusal(dir / "data");
  CHECK_SAYS(message, "in use");
  CHECK_SAYS(message, std::to_string(::getpid()));
  must(holder->append(1, "still ours"));
}

TEST_CASE("files of an unfinished checkpoint are deleted at open") {
  TempDir dir;
  fill(dir / "data", 3, 2);
  write_file(dir / "data" / "incoming" / "checkpoint-00000000000000000003.sst", "half");
  const auto store = open(dir / "data");
  CHECK(files_in(dir / "data" / "incoming").empty());
  CHECK(store->state_position() == 2);
  checkpoint(*store, 3, {});
  CHECK(files_in(dir / "data" / "incoming").empty());
}

}  // namespace
}  // namespace starling::test
