// The journal of an import: which files it takes for its own.
#include "client/kvctl/migrate/load/import_journal.h"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <unistd.h>

#include <doctest/doctest.h>

namespace starling::cli {
namespace {

const std::string run_id = "8f3a0c0b1d2e3f405162738495a6b7c8d9e0f1a2";

class JournalFile {
 public:
  explicit JournalFile(std::string_view text)
      : path_(std::filesystem::temp_directory_path() /
              ("starling-journal-" + std::to_string(::getpid()))) {
    std::ofstream(path_, std::ios::binary) << text;
  }
  ~JournalFile() { std::filesystem::remove(path_); }
  JournalFile(const JournalFile&) = delete;
  JournalFile& operator=(const JournalFile&) = delete;
  [[nodiscard]] std::string path() const { return path_; }
  [[nodiscard]] std::string text() const {
    std::ifstream file(path_, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }

 private:
  std::filesystem::path path_;
};

bool is_journal(std::string_view text, JournalKind kind) {
  const JournalFile file(text);
  return problem_of_journal(file.path(), kind).empty();
}

TEST_CASE("only a file that an import has written is a journal") {
  using enum JournalKind;
  const std::string position = run_id + " 0 1792\n";
  for (const std::string& text : {std::string(), position, "dump-5120-1f 0 10000\n" + position,
                                  "setting 0 00ff\n" + position, position + "8f3a0"}) {
    CAPTURE(text);
    CHECK(is_journal(text, positions));
  }
  CHECK(is_journal("1 100\n101 200\n", lines));
  for (const std::string& text :
       {std::string("milk"), std::string("\n"), std::string("REDIS0011\xFA"),
        std::string("1 2 3\n"), std::string(1000, 'x'), position + "milk\n",
        position + "\n" + position}) {
    CAPTURE(text);
    CHECK_FALSE(is_journal(text, positions));
    CHECK_FALSE(is_journal(text, lines));
  }
  CHECK_FALSE(is_journal("1 100\n", positions));
  CHECK_FALSE(is_journal(position, lines));
  CHECK_FALSE(problem_of_journal(std::filesystem::temp_directory_path(), lines).empty());
  CHECK(problem_of_journal("/nowhere/journal", positions).empty());
}

TEST_CASE("the end of an import deletes its journal and no other file") {
  const JournalFile notes("milk\n");
  ImportJournal refused(notes.path(), "");
  CHECK_FALSE(refused.good());
  refused.note({.server = run_id, .db = 0, .cursor = "1"});
  refused.end();
  CHECK(notes.text() == "milk\n");

  const JournalFile file(run_id + " 0 7\n");
  ImportJournal journal(file.path(), "");
  CHECK(journal.good());
  journal.end();
  CHECK_FALSE(std::filesystem::exists(file.path()));
}

TEST_CASE("a position counts only for the setting in which it was noted") {
  const JournalFile file("");
  const auto cursor = [&](const std::string& setting) {
    return ImportJournal(file.path(), setting).begin(run_id).cursor;
  };
  ImportJournal(file.path(), "a:*").note({.server = run_id, .db = 0, .cursor = "7"});
  CHECK(cursor("a:*") == "7");
  CHECK(cursor("b:*") == "0");
  CHECK(cursor("b:*") == "0");  // the old position is still in the file
}

TEST_CASE("a line that a full disk has cut is no position") {
  const JournalFile file("");
  ImportJournal(file.path(), "").note({.server = run_id, .db = 0, .cursor = "7"});
  const std::string whole = file.text();
  std::ofstream(file.path(), std::ios::app) << run_id << " 0 17";
  CHECK(ImportJournal(file.path(), "").begin(run_id).cursor == "7");
  CHECK(file.text() == whole);
}

TEST_CASE("a journal sums up the keys that were refused in all earlier runs") {
  const JournalFile file("");
  for (const std::uint64_t earlier : {0u, 3u, 6u}) {
    ImportJournal journal(file.path(), "setting");
    REQUIRE(journal.good());
    CHECK(journal.refused_earlier() == earlier);
    journal.note_refused(2);
    journal.note_refused(3);
  }
  CHECK(ImportJournal(file.path(), "another setting").refused_earlier() == 0);
}

}  // namespace
}  // namespace starling::cli
