#include "client/kvctl/migrate/load/import_journal.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <functional>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/migrate/load/import_messages.h"
#include "common/text/hex.h"

namespace starling::cli {
namespace {

const std::string line_of_setting = "setting";
const std::string line_of_refusals = "refused";

bool is_made_of(std::string_view word, std::string_view letters) {
  return !word.empty() && word.find_first_not_of(letters) == std::string_view::npos;
}

std::vector<std::string_view> words_of(std::string_view line) {
  std::vector<std::string_view> words;
  while (true) {
    const std::size_t end = std::min(line.find(' '), line.size());
    words.push_back(line.substr(0, end));
    if (end == line.size()) {
      return words;
    }
    line.remove_prefix(end + 1);
  }
}

bool is_line_of_journal(std::string_view line, JournalKind kind) {
  constexpr std::string_view digits = "0123456789";
  constexpr std::size_t shortest_run_id = 16;  // 40 letters in Redis and Valkey
  const auto words = words_of(line);
  if (kind == JournalKind::lines) {
    return words.size() == 2 && is_made_of(words[0], digits) && is_made_of(words[1], digits);
  }
  return words.size() == 3 && is_made_of(words[1], digits) && is_made_of(words[2], hex_digits) &&
         (words[0] == line_of_setting || words[0] == line_of_refusals ||
          words[0].starts_with("dump-") || words[0].size() >= shortest_run_id);
}

// A full disk may have cut the last line, and a part of a cursor is another cursor.
void drop_cut_line(const std::string& path) {
  std::ifstream lines(path);
  std::uintmax_t whole = 0;
  for (std::string line; std::getline(lines, line); whole += line.size() + 1) {
    if (lines.eof()) {
      std::error_code ignored;  // the file cannot be opened for writing then either
      std::filesystem::resize_file(path, whole, ignored);
    }
  }
}

}  // namespace

std::string problem_of_journal(const std::string& path, JournalKind kind) {
  std::error_code error;
  const auto status = std::filesystem::status(path, error);
  if (!std::filesystem::exists(status)) {
    return {};
  }
  if (std::filesystem::is_directory(status)) {
    return "it is a directory";
  }
  if (!std::filesystem::is_regular_file(status)) {  // lines may go to a pipe, too
    return kind == JournalKind::lines ? "" : "it is not a regular file";
  }
  std::ifstream lines(path);
  if (!lines) {
    return std::strerror(errno);
  }
  const char* const other = "it is not a journal of this kind of import";
  std::array<char, 200> line{};  // longer than each line of a journal
  for (bool is_first = true; lines.getline(line.data(), line.size()); is_first = false) {
    const bool is_cut = lines.eof() && !is_first;  // the disk was full
    if (!is_cut && !is_line_of_journal(line.data(), kind)) {
      return other;
    }
  }
  return lines.eof() ? "" : other;
}

ImportJournal::ImportJournal(std::string path, const std::string& setting)
    : path_(std::move(path)) {
  if (path_.empty()) {
    return;
  }
  if (!problem_of_journal(path_, JournalKind::positions).empty()) {
    file_.setstate(std::ios::failbit);
    errno = EEXIST;
    return;
  }
  drop_cut_line(path_);
  std::ifstream lines(path_);
  for (migration::ScanPosition one; lines >> one.server >> one.db >> one.cursor;) {
    if (one.server == line_of_setting) {
      last_.clear();
    }
    last_[one.server] = one;
  }
  file_.open(path_, std::ios::app);
  const std::string now = fmt::format("{:016x}", std::hash<std::string>()(setting));
  if (begin(line_of_setting).cursor != now) {
    last_.clear();
    note({.server = line_of_setting, .db = 0, .cursor = now});
  }
  refused_earlier_ = std::strtoull(begin(line_of_refusals).cursor.c_str(), nullptr, 10);
}

migration::ScanPosition ImportJournal::begin(const std::string& source) const {
  const auto found = last_.find(source);
  return found == last_.end() ? migration::ScanPosition{.server = source} : found->second;
}

void ImportJournal::note(const migration::ScanPosition& at) {
  if (path_.empty() || !file_.good()) {
    return;
  }
  if (!(file_ << fmt::format("{} {} {}\n", at.server, at.db, at.cursor) << std::flush)) {
    print_import_note(
        fmt::format("cannot write the journal {}: {}. After an interruption, the next run repeats "
                    "everything from here",
                    path_, std::strerror(errno)));
  }
}

void ImportJournal::note_refused(std::uint64_t keys) {
  if (std::exchange(refused_, keys) != keys) {
    note({.server = line_of_refusals, .db = 0, .cursor = std::to_string(refused_earlier_ + keys)});
  }
}

void ImportJournal::end() {
  if (file_.is_open()) {
    file_.close();
    std::error_code ignored;
    const std::filesystem::path behind_links = std::filesystem::canonical(path_, ignored);
    std::filesystem::remove(ignored ? std::filesystem::path(path_) : behind_links, ignored);
  }
}

}  // namespace starling::cli
