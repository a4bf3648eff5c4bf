// Copies the files of a node's state into a backup file (`kvctl backup --files`).
#pragma once

#include <expected>

#include "client/kvctl/backup/snapshot_copy.h"

namespace starling::backup {

// As `copy_snapshot`, but for files. This process reads them from the node's disk if it can, and
// otherwise asks the node for them.
[[nodiscard]] std::expected<Index, cli::Failure> copy_files(cli::Session& session,
                                                            BackupWriter& writer,
                                                            const BackupFile* earlier,
                                                            const CopyOptions& options);

}  // namespace starling::backup
