// Makes a backup of an earlier moment from a backup of files and the log: `kvctl backup --from`
// (docs/internals/backup-format.md, "Replay").
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "client/kvctl/backup/log_spool.h"

namespace starling::backup {

struct PointInTime {
  std::string from;  // a backup of files, or a directory with some
  Cut cut;
  std::string kvd;
  std::uint64_t memory_bytes = 0;  // for the memtable of the replay
};

// Writes the blocks and the index. Tries the other members if the log of the node has a gap.
[[nodiscard]] std::expected<Index, cli::Failure> copy_point_in_time(cli::Session& session,
                                                                    const NodeFacts& node,
                                                                    const PointInTime& point,
                                                                    BackupWriter& writer);

}  // namespace starling::backup
