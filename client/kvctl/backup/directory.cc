#include "client/kvctl/backup/directory.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <ctime>
#include <fcntl.h>
#include <filesystem>
#include <iterator>
#include <map>
#include <string_view>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <tuple>
#include <unistd.h>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "common/try.h"

namespace starling::backup {
namespace {

ListedBackup listed(const std::filesystem::path& path) {
  const auto file = BackupFile::open(path);
  ListedBackup backup{
      .path = path,
      .name = path.filename(),
      .is_dated = unix_ms_in_name(path.filename()).has_value(),
      .index = file ? FileResult<Index>(file->index()) : std::unexpected(file.error())};
  if (backup.index) {
    if (backup.index->content() == Content::records) {
      backup.index->key_count = backup.index->keys();
    }
    backup.index->blocks = std::vector<IndexEntry>();  // frees them
  }
  return backup;
}

// A file that cannot be read must not seem older than it is: a restore would pass over it.
std::int64_t unix_ms_of(const ListedBackup& backup, const std::vector<ListedBackup>& all) {
  if (backup.index) {
    return backup.index->time_ms;
  }
  if (!backup.is_dated) {
    struct stat info{};
    return ::stat(backup.path.c_str(), &info) == 0
               ? info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1'000'000
               : 0;
  }
  std::int64_t unix_ms = *unix_ms_in_name(backup.name);
  for (const ListedBackup& other : all) {
    if (other.index && other.is_dated && other.name < backup.name) {
      unix_ms = std::max(unix_ms, other.index->time_ms);
    }
  }
  return unix_ms;
}

// A backup by a user without the permission to see the status names no cluster.
FileResult<void> check_one_cluster(const std::string& directory,
                                   const std::vector<ListedBackup>& backups) {
  std::map<std::string, std::string> newest;  // by cluster
  for (const ListedBackup& backup : backups) {
    if (backup.index && !backup.index->cluster.empty()) {
      newest[backup.index->cluster] = backup.path;
    }
  }
  if (newest.size() <= 1) {
    return {};
  }
  std::string advice = "name the file";
  for (const auto& [cluster, path] : newest) {
    advice += fmt::format("; the newest of the cluster {} is {}", cluster, path);
  }
  return std::unexpected(FileProblem{.what = directory + " has backups of several clusters",
                                     .where = directory,
                                     .cause = {},
                                     .advice = std::move(advice)});
}

}  // namespace

std::optional<std::int64_t> unix_ms_in_name(const std::string& name, std::string_view ending) {
  std::tm time{};
  const char* const behind = ::strptime(name.c_str(), "%Y-%m-%dT%H-%M-%SZ", &time);
  std::string_view rest = behind == nullptr ? "" : behind;
  if (rest.starts_with('_') && rest.find_first_not_of("0123456789", 1) == 4) {
    rest.remove_prefix(4);
  }
  return rest == ending ? std::optional(std::int64_t{::timegm(&time)} * 1000) : std::nullopt;
}

std::string new_name(const std::string& directory, std::int64_t unix_ms, std::string_view ending) {
  const std::chrono::sys_time<std::chrono::seconds> time{std::chrono::seconds(unix_ms / 1000)};
  const std::string stem = fmt::format("{:%FT%H-%M-%S}", fmt::gmtime(time));
  std::error_code ignored;
  for (int i = 0;; ++i) {
    // 'Z' sorts before every further letter, so a second backup in one second is the newer one.
    const std::string more = i == 0 ? "" : fmt::format("_{:03}", i);
    std::string path =
        std::filesystem::path(directory) / fmt::format("{}Z{}{}", stem, more, ending);
    if (!std::filesystem::exists(path, ignored)) {
      return path;
    }
  }
}

std::vector<ListedBackup> backups_in(const std::string& directory) {
  std::vector<ListedBackup> found;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.ends_with(backup_ending) && !name.starts_with('.')) {
      found.push_back(listed(entry->path()));
    }
  }
  for (ListedBackup& backup : found) {
    backup.unix_ms = unix_ms_of(backup, found);
  }
  std::ranges::sort(found, {}, [](const ListedBackup& backup) {
    return std::tuple(backup.unix_ms, backup.is_dated, std::string_view(backup.name));
  });
  return found;
}

std::vector<ListedBackup> backups_of_shards(const std::string& directory) {
  std::vector<ListedBackup> found;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    std::ranges::move(backups_in(entry->path()), std::back_inserter(found));
  }
  std::ranges::sort(found, {}, &ListedBackup::path);
  return found;
}

FileResult<std::string> newest_backup(const std::string& directory) {
  std::error_code error;
  if (std::filesystem::directory_iterator(directory, error); error) {
    return std::unexpected(FileProblem{
        .what = fmt::format("cannot read {}: {}", directory, error.message()), .where = directory});
  }
  const std::vector<ListedBackup> found = backups_in(directory);
  if (found.empty()) {
    return std::unexpected(FileProblem{
        .what = "there is no backup in " + directory,
        .where = directory,
        .cause = {},
        .advice = backups_of_shards(directory).empty()
                      ? "`kvctl backup DIR` makes one"
                      : "no manifest covers all shards; restore the folder of each shard"});
  }
  TRY(check_one_cluster(directory, found));
  return found.back().path;
}

std::optional<std::string> backup_that_needs(const std::string& path) {
  std::error_code error;
  const ListedBackup file = listed(std::filesystem::canonical(path, error));
  if (!file.index) {
    return std::nullopt;
  }
  const NeededFile wanted{file.name, file.index->id};
  for (const ListedBackup& other : backups_in(std::filesystem::path(file.path).parent_path())) {
    if (other.index && std::ranges::count(other.index->needs, wanted) > 0) {
      return other.path;
    }
  }
  return std::nullopt;
}

Expected<DirectoryLock> DirectoryLock::take(const std::string& directory) {
  if (::mkdir(directory.c_str(), S_IRWXU) != 0 && errno != EEXIST) {
    return errors::system(fmt::format("cannot create {}: {}", directory, std::strerror(errno)));
  }
  const int file = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (file < 0) {
    return errors::system(fmt::format("cannot use {}: {}", directory, std::strerror(errno)));
  }
  DirectoryLock lock(file);
  if (::flock(file, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return errors::conflict("another kvctl writes a backup to " + directory);
  }
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.starts_with('.') &&
        name.ends_with(std::string(backup_ending).append(partial_ending))) {
      remove_if_abandoned(entry->path());
    }
  }
  return lock;
}

DirectoryLock::DirectoryLock(DirectoryLock&& other) noexcept
    : file_(std::exchange(other.file_, -1)) {}

DirectoryLock::~DirectoryLock() {
  if (file_ >= 0) {
    ::close(file_);
  }
}

}  // namespace starling::backup
