// A store receives the files of another one.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "storage/state_files.h"
#include "tests/storage/directory_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

struct TwoStores {
  TwoStores() {
    fill(dir / "source", 9, 9);
    const auto source = open(dir / "source");
    checkpoint(*source, 9, {{member_key("s", "local"), "v"}});
    const auto links = must(source->link_state_files());
    for (std::size_t i = 0; i < links->names().size(); ++i) {
      const std::string& name = links->names()[i];
      REQUIRE(links->read(name, 0, links->sizes()[i], files[name]));
      table = name.ends_with(".sst") ? name : table;
    }
  }

  StoreResult<std::unique_ptr<Snapshot>> send() {
    for (const auto& [name, bytes] : files) {
      for (std::size_t at = 0; at < bytes.size(); at += 500) {
        if (auto appended = incoming->append(name, bytes.substr(at, 500)); !appended) {
          return std::unexpected(appended.error());
        }
      }
    }
    return incoming->finish();
  }

  TempDir dir;
  Rows files;  // of the source, by name
  std::string table;
  std::unique_ptr<RocksDbStore> store = open(dir / "data");
  std::shared_ptr<IncomingFiles> incoming = must(store->receive_state_files(0));
};

TEST_CASE_FIXTURE(TwoStores, "received files become the state, at our own log position") {
  CHECK(rows_of(*must(send())).size() == 2);
  auto writer = must(incoming->begin_new_state(0));
  incoming.reset();
  must(writer->erase(member_key("s", "local")));
  must(writer->finish());
  std::filesystem::copy(dir / "data", dir / "killed", std::filesystem::copy_options::recursive);
  CHECK(rows_of(*open(dir / "killed")).empty());
  CHECK(files_in(dir / "killed" / "incoming").empty());
  must(writer->ingest());
  writer.reset();
  CHECK(files_in(dir / "data" / "incoming").empty());
  store.reset();
  store = open(dir / "data");
  CHECK(store->state_position() == 0);
  CHECK(rows_of(*store) == Rows{{member_key("s", "e"), "9"}});
}

TEST_CASE_FIXTURE(TwoStores, "received files that are corrupt are refused and deleted") {
  SUBCASE("a changed bit") { files[table][5] ^= 1; }
  SUBCASE("a short table") { files[table].pop_back(); }
  SUBCASE("a missing table") { files.erase(table); }
  SUBCASE("no CURRENT") { files.erase("CURRENT"); }
  CHECK_FALSE(send());
  incoming.reset();
  CHECK(files_in(dir / "data" / "incoming").empty());
}

TEST_CASE_FIXTURE(TwoStores, "a received file cannot leave its folder, or come twice") {
  for (const std::string& name : {std::string(), std::string(".."), std::string("../x"),
                                  std::string("a\0b", 3), (dir / "x").string()}) {
    CHECK_SAYS(message_of(incoming->append(name, "x")), "whose name no state has");
  }
  must(incoming->append("CURRENT", "x"));
  must(incoming->append("MANIFEST-000001", "x"));
  CHECK_FALSE(incoming->append("CURRENT", "x"));
}

TEST_CASE_FIXTURE(TwoStores, "files that the disk has no room for are refused before they come") {
  CHECK_SAYS(message_of(store->receive_state_files(UINT64_MAX)), "has no room for");
}

}  // namespace
}  // namespace starling::test
