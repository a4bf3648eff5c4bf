#include "client/kvctl/backup/manifest.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <sys/stat.h>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/backup/directory.h"
#include "common/file/atomic_file.h"
#include "common/try.h"

namespace starling::backup {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view manifest_ending = ".manifest";
constexpr std::string_view manifest_first_line = "starling manifest 1";

std::unexpected<FileProblem> manifest_problem(const std::string& path, std::string_view what) {
  return std::unexpected(
      FileProblem{.what = fmt::format("{} {}", path, what),
                  .where = path,
                  .advice = "name another manifest, or restore the folder of each shard"});
}

FileResult<std::vector<std::string>> paths_in_manifest(const std::string& path) {
  std::ifstream in(path);
  if (!in) {
    return manifest_problem(path, fmt::format("cannot be read: {}", std::strerror(errno)));
  }
  std::vector<std::string> paths;
  std::string line;
  if (!std::getline(in, line) || line != manifest_first_line) {
    return manifest_problem(path, "is no manifest that this kvctl can read");
  }
  while (std::getline(in, line)) {
    const std::size_t slash = line.find('/');
    if (slash == line.npos || !is_plain_name(line.substr(0, slash)) ||
        !is_plain_name(line.substr(slash + 1))) {
      return manifest_problem(path, fmt::format("is corrupt in line {}", paths.size() + 2));
    }
    paths.push_back(fs::path(path).parent_path() / line);
  }
  return paths;
}

bool names_deleted_backup(const std::string& manifest) {
  return std::ranges::any_of(paths_in_manifest(manifest).value_or(std::vector<std::string>()),
                             [](const std::string& path) {
                               std::error_code error;
                               return !fs::exists(path, error) && !error;
                             });
}

}  // namespace

FileResult<shard::Slots> slots_of(const BackupFile& file) {
  const std::string& text = file.index().slots;
  auto slots = text.empty() ? shard::Slots::all() : shard::Slots::parse(text);
  if (!slots) {
    return std::unexpected(
        FileProblem{.what = fmt::format("{} is corrupt: {}", file.path(), slots.error().message),
                    .where = file.path()});
  }
  return std::move(*slots);
}

bool is_manifest(const std::string& path) { return path.ends_with(manifest_ending); }

std::vector<std::string> manifests_in(const std::string& directory) {
  std::vector<std::string> found;
  std::error_code error;
  for (fs::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    if (unix_ms_in_name(entry->path().filename(), manifest_ending)) {
      found.push_back(entry->path());
    }
  }
  std::ranges::sort(found);
  return found;
}

FileResult<std::string> write_manifest(const std::string& directory,
                                       const std::vector<std::string>& backups) {
  std::string text = fmt::format("{}\n", manifest_first_line);
  std::int64_t unix_ms = 0;
  for (const fs::path backup : backups) {
    text += fmt::format("{}\n", (backup.parent_path().filename() / backup.filename()).string());
    unix_ms = std::max(unix_ms, unix_ms_in_name(backup.filename()).value_or(0));
  }
  std::string path = new_name(directory, unix_ms, manifest_ending);
  if (const auto written = write_file_atomically(path, text, S_IRUSR | S_IWUSR); !written) {
    return std::unexpected(
        FileProblem{.what = fmt::format("cannot write {}: {}", path, written.error().message()),
                    .where = path});
  }
  return path;
}

FileResult<std::vector<std::string>> read_manifest(const std::string& path) {
  auto paths = paths_in_manifest(path);
  if (!paths) {
    return paths;
  }
  shard::Slots missing = shard::Slots::all();
  for (const std::string& backup : *paths) {
    const auto file = TRY(BackupFile::open(backup));
    const auto slots = TRY(slots_of(file));
    if (const shard::Slots twice = slots - missing; !twice.empty()) {
      return manifest_problem(path, "has two backups of the slots " + twice.text());
    }
    missing = missing - slots;
  }
  return missing.empty() ? paths
                         : manifest_problem(path, "has no backup of the slots " + missing.text());
}

std::set<std::string> names_in_manifests(const std::string& folder) {
  std::set<std::string> names;
  for (const std::string& manifest : manifests_in(fs::path(folder).parent_path())) {
    for (const fs::path path : paths_in_manifest(manifest).value_or(std::vector<std::string>())) {
      if (path.parent_path().filename() == fs::path(folder).filename()) {
        names.insert(path.filename());
      }
    }
  }
  return names;
}

void delete_old_manifests(const std::string& directory) {
  for (const std::string& manifest : manifests_in(directory)) {
    if (names_deleted_backup(manifest)) {
      std::error_code ignored;  // the next run tries again
      fs::remove(manifest, ignored);
    }
  }
}

std::string manifest_if_newest(const std::string& path) {
  const std::vector<std::string> manifests = manifests_in(path);
  if (manifests.empty()) {
    return path;
  }
  const std::vector<ListedBackup> backups = backups_in(path);
  const std::int64_t second =
      unix_ms_in_name(fs::path(manifests.back()).filename(), manifest_ending).value_or(0) / 1000;
  return backups.empty() || backups.back().unix_ms / 1000 <= second ? manifests.back() : path;
}

}  // namespace starling::backup
