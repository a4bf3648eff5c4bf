// Lets `kvd --convert-backup` turn a backup of files into records
// (docs/internals/backup-format.md, "Files in a backup").
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/kvctl/backup/backup_file.h"
#include "client/kvctl/backup/log_spool.h"
#include "client/kvctl/os/child_process.h"

namespace starling::backup {

// A backup of records is returned as it is. The records of a backup of files go to a temporary
// file.
[[nodiscard]] FileResult<Backup> with_records(Backup backup, const std::string& kvd);

struct Replay {
  std::string_view context;  // of the node whose log this is
  std::int64_t cut_ms = 0;   // keys that had expired by then are left out
  std::uint64_t memory_bytes = 0;
  const LogSpool& log;
};
struct Replayed {
  VersionVector applied;
  std::int64_t newest_of_base_ms = 0;  // the latest timestamp in the backup
};

// kvd reads all input before it writes, so one thread serves both directions. Call `send_files` or
// `replay`, and then `receive`. Stores a reference to the backup.
class Conversion {
 public:
  [[nodiscard]] static FileResult<std::unique_ptr<Conversion>> start(const Backup& backup,
                                                                     const std::string& kvd);

  [[nodiscard]] FileResult<void> send_files();
  [[nodiscard]] FileResult<Replayed> replay(const Replay& order);
  // Writes the blocks, and returns their index.
  [[nodiscard]] FileResult<Index> receive(BackupWriter& writer);

 private:
  Conversion(const Backup& backup, std::unique_ptr<ChildProcess> kvd)
      : backup_(backup), kvd_(std::move(kvd)) {}

  bool send_size(std::uint64_t size);
  bool send_text(std::string_view text);
  std::optional<std::string> receive_block();
  FileProblem failure_of_kvd();

  const Backup& backup_;
  std::unique_ptr<ChildProcess> kvd_;
};

}  // namespace starling::backup
