// kvctl backup verify
#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/backup/commands.h"
#include "client/kvctl/backup/conversion.h"
#include "client/kvctl/backup/directory.h"
#include "client/kvctl/backup/manifest.h"
#include "client/kvctl/backup/reading.h"
#include "client/kvctl/backup/snapshot_copy.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/terminal.h"
#include "common/try.h"

namespace starling::backup {
namespace {

using Json = nlohmann::ordered_json;

// Sound blocks that several backups share are read once.
class Verification {
 public:
  explicit Verification(std::string kvd) : kvd_(std::move(kvd)) {}

  FileResult<Index> check(const std::string& path) {
    auto stored = Backup::open(path);
    const auto backup = TRY(stored ? with_records(std::move(*stored), kvd_) : std::move(stored));
    const Index& index = backup.index();
    cli::Progress progress(index.keys(), cli::Progress::Unit::keys);
    std::uint64_t keys = 0;
    for (const IndexEntry& entry : index.blocks) {
      const std::string& file =
          entry.file == 0 ? index.id : index.needs[static_cast<std::size_t>(entry.file - 1)].id;
      if (!sound_.contains({file, entry.offset})) {
        TRY(read_block(backup, entry, [](const ObjectRecord&, std::string_view) { return true; }));
        sound_.emplace(file, entry.offset);
      }
      keys += entry.head.keys;
      progress.show(keys, keys, path);
    }
    if (index.is_of_corrupt_node) {
      return std::unexpected(FileProblem{
          .what = fmt::format("{} may lack keys or items", path),
          .where = path,
          .cause = fmt::format("the state of {} was corrupt when the backup was made", index.node),
          .advice =
              "use an older backup, or one of another node; `kvctl restore` still reads this one"});
    }
    return index;
  }

 private:
  std::string kvd_;
  std::set<std::pair<std::string, std::uint64_t>> sound_;  // id of the file, offset
};

void print_valid(const cli::Globals& globals, const std::string& path, const Index& index) {
  if (globals.json) {
    cli::print_line(cli::json_line(Json{{"file", path},
                                        {"sound", true},
                                        {"time", index.time_text()},
                                        {"cluster", index.cluster},
                                        {"node", index.node},
                                        {"keys", index.keys()},
                                        {"bytes", index.bytes()}}));
  } else {
    cli::print_line(cli::escaped(
        fmt::format("{}: valid; {} keys as of {}", path, index.keys(), index.time_text())));
  }
}

void print_problem(const cli::Globals& globals, const std::string& path,
                   const FileProblem& problem) {
  if (globals.json) {
    cli::print_line(cli::json_line(Json{{"file", path},
                                        {"sound", problem.may_be_valid ? Json() : Json(false)},
                                        {"problem", problem.what}}));
  } else {
    cli::print_line(cli::escaped(fmt::format(
        "{}: {}: {}", path, problem.may_be_valid ? "not checked" : "corrupt", problem.what)));
  }
}

// A manifest that is not sound stands in the list with its problem.
std::vector<FileResult<std::string>> files_to_verify(const std::string& target) {
  std::vector<FileResult<std::string>> files;
  const auto manifests = is_manifest(target) ? std::vector{target} : manifests_in(target);
  std::vector<ListedBackup> backups = backups_in(target);
  if (backups.empty() || !manifests.empty()) {
    std::ranges::move(backups_of_shards(target), std::back_inserter(backups));
  }
  for (const ListedBackup& backup : backups) {
    files.emplace_back(backup.path);
  }
  for (const std::string& manifest : manifests) {
    if (const auto paths = read_manifest(manifest); !paths) {
      files.emplace_back(std::unexpect, paths.error());
    } else if (manifest == target) {
      files.insert(files.end(), paths->begin(), paths->end());
    }
  }
  if (files.empty()) {
    files.emplace_back(
        target);  // a file, or a directory of which Backup::open says that it has none
  }
  return files;
}

}  // namespace

int verify_backups(const cli::Globals& globals, const cli::Invocation& call) {
  const auto files = files_to_verify(call.args.back());
  Verification verification(cli::find_kvd(call));
  std::optional<cli::Failure> first;
  for (const FileResult<std::string>& path : files) {
    const auto index = path ? verification.check(*path) : std::unexpected(path.error());
    if (index) {
      print_valid(globals, *path, *index);
      continue;
    }
    if (files.size() > 1) {
      print_problem(globals, path ? *path : path.error().where, index.error());
    }
    first = first.value_or(failure_of(index.error(), "backup"));
  }
  return first ? fail(globals, *first) : cli::exit_ok;
}

}  // namespace starling::backup
