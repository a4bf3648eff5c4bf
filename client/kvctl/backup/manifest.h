// The manifest names one backup of each shard ("Manifest" in docs/internals/backup-format.md).
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/kvctl/backup/backup_file.h"
#include "wire/shard/slots.h"

namespace starling::backup {

// The slots for which a backup counts. It may have rows of other slots, which a split has left.
[[nodiscard]] FileResult<shard::Slots> slots_of(const BackupFile& file);

[[nodiscard]] bool is_manifest(const std::string& path);  // by its name
// The dated manifests, the newest last.
[[nodiscard]] std::vector<std::string> manifests_in(const std::string& directory);
// Returns its path. Each of `backups` lies in a folder of `directory`.
[[nodiscard]] FileResult<std::string> write_manifest(const std::string& directory,
                                                     const std::vector<std::string>& backups);
// The paths of its backups. Fails unless they cover every slot once.
[[nodiscard]] FileResult<std::vector<std::string>> read_manifest(const std::string& path);
// The names of the backups in the folder of a shard that a manifest lists.
[[nodiscard]] std::set<std::string> names_in_manifests(const std::string& folder);
// Deletes the manifests of which a backup is deleted.
void delete_old_manifests(const std::string& directory);

// `path`, unless it is a directory whose newest backup is a manifest.
[[nodiscard]] std::string manifest_if_newest(const std::string& path);

}  // namespace starling::backup
