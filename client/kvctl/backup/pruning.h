// Deletes old backups of a directory: `kvctl backup --keep`.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/kvctl/backup/backup_file.h"

namespace starling::backup {

struct Pruning {
  std::size_t deleted = 0;              // files
  std::vector<FileProblem> unreadable;  // files with a dated name; they stay
  std::vector<std::string> richer;      // old files with writes that the fresh one lacks; they stay
  std::vector<std::string> before_falls;  // old files after which most keys went; they stay
};

// Keeps the backup at `fresh`, which was just made, and the newest others of its cluster, `keep` in
// all. Deletes the older ones, but only those whose names kvctl has chosen, none that a
// remaining backup needs, and none with writes that the fresh one has not seen. Also keeps the
// backup before the largest and the latest fall in keys, if more than half of them went.
// `listed`: in the folder of a shard, the backups that a manifest lists. Only these count for
// `keep`, because the others are of runs that failed at another shard.
[[nodiscard]] FileResult<Pruning> delete_old(
    const std::string& fresh, std::size_t keep,
    const std::optional<std::set<std::string>>& listed = {});

}  // namespace starling::backup
