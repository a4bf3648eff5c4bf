// A directory with backups: their names, their order, and the lock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/backup/backup_file.h"
#include "common/error.h"

namespace starling::backup {

inline constexpr std::string_view backup_ending = ".backup";

// A name that does not exist yet: "2026-12-21T05-10-00Z.backup", or "…Z_001.backup".
[[nodiscard]] std::string new_name(const std::string& directory, std::int64_t unix_ms,
                                   std::string_view ending = backup_ending);
// The time in such a name.
[[nodiscard]] std::optional<std::int64_t> unix_ms_in_name(const std::string& name,
                                                          std::string_view ending = backup_ending);

// A file of a directory whose name ends with ".backup".
struct ListedBackup {
  std::string path;
  std::string name;
  bool is_dated = false;     // `new_name` has chosen the name, not a person
  FileResult<Index> index;   // without its blocks
  std::int64_t unix_ms = 0;  // its place in `backups_in`

  [[nodiscard]] bool is_of(const std::string& cluster) const {
    return index && index->cluster == cluster;
  }
};
// The finished backups by the time in their index, the newest last. A file that cannot be read has
// the time in its name, or else that of its last change.
[[nodiscard]] std::vector<ListedBackup> backups_in(const std::string& directory);
// Those in the folders of a directory, one of which each shard has.
[[nodiscard]] std::vector<ListedBackup> backups_of_shards(const std::string& directory);
// The path of the newest backup. Fails if the backups are of several clusters.
[[nodiscard]] FileResult<std::string> newest_backup(const std::string& directory);
// The path of a backup in the same directory that needs this file.
[[nodiscard]] std::optional<std::string> backup_that_needs(const std::string& path);

// Held while a backup is written to the directory.
class DirectoryLock {
 public:
  // Creates the directory if it does not exist. The error is a sentence.
  [[nodiscard]] static Expected<DirectoryLock> take(const std::string& directory);
  DirectoryLock(DirectoryLock&& other) noexcept;
  DirectoryLock& operator=(DirectoryLock&&) = delete;
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;
  ~DirectoryLock();

 private:
  explicit DirectoryLock(int file) : file_(file) {}
  int file_;
};

}  // namespace starling::backup
