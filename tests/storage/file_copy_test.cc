// Pieces of real files between two stores, also pieces that no sound node sends.
#include "server/replica/checkpoint/transfer/file_copy.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/transfer/file_piece.h"
#include "server/replica/checkpoint/transfer/state_comparison.h"
#include "tests/storage/directory_helpers.h"
#include "tests/support/temp_dir.h"

namespace starling::test {
namespace {

using replica::meta_key;

struct FilePieces {
  FilePieces() {
    replica::CheckpointRow row;
    row.hlc = 7;
    checkpoint(*source, 0,
               {{member_key("s", "e"), "cell"},
                {replica::checkpoint_key(), row.encode()},
                {meta_key('j'), "conflict"},
                {meta_key('n'), "count"},
                {meta_key('p'), "place"},
                {meta_key('z'), "of a later version"}});
    files = must(source->link_state_files());
    for (std::string after;
         !must(replica::read_file_piece(*files, after, 300, pieces.emplace_back()));) {
      after = replica::last_key_of(pieces.back());
    }
  }

  StoreResult<void> copy() {
    replica::FileCopy copy(*store, promised, 0, 1 << 20);
    for (const std::string& piece : pieces) {
      if (auto taken = copy.take(piece, &piece == &pieces.back()); !taken) {
        return taken;
      }
    }
    return copy.take_file()->ingest();
  }

  TempDir dir;
  std::unique_ptr<RocksDbStore> source = open(dir / "source");
  std::unique_ptr<RocksDbStore> store = open(dir / "data");
  std::shared_ptr<const StateFiles> files;
  std::vector<std::string> pieces;
  VersionVector promised;
};

TEST_CASE_FIXTURE(FilePieces,
                  "a copy of files has neither the local rows nor the clock of its source") {
  must(copy());
  CHECK(rows_of(*store) == Rows{{member_key("s", "e"), "cell"},
                                {replica::checkpoint_key(), replica::CheckpointRow().encode()},
                                {meta_key('n'), "count"}});
}

TEST_CASE_FIXTURE(FilePieces, "a copy of files with wrong pieces fails and leaves nothing") {
  std::string reason = "does not follow";
  SUBCASE("a gap") { pieces.erase(pieces.begin() + 1); }
  SUBCASE("a repetition") { pieces[2] = pieces[1]; }
  SUBCASE("an early end") { pieces.pop_back(); }
  SUBCASE("a short piece") { pieces[1].pop_back(); }
  SUBCASE("no piece") { pieces[0].clear(); }
  SUBCASE("an older state") {
    promised.advance({Origin{1, 1, 1}, 1});
    reason = "lack the checkpoint";
  }
  CHECK_SAYS(message_of(copy()), reason);
  CHECK(rows_of(*store).empty());
  CHECK(files_in(dir / "data" / "incoming").empty());
}

TEST_CASE_FIXTURE(FilePieces, "a request for a piece beyond the files is refused") {
  for (const std::string& after : {std::string("x"), std::string(16, '\xFF'),
                                   std::string(replica::last_key_of(pieces.back()))}) {
    std::string rows;
    CHECK_SAYS(message_of(replica::read_file_piece(*files, after, 300, rows)), "do not have");
  }
}

}  // namespace
}  // namespace starling::test
