// Turns a backup of files into one of records. kvd does the work, because only it has RocksDB.
#pragma once

#include <string>

#include "client/kvctl/backup/backup_file.h"

namespace starling::backup {

// Opens a backup for its records. Those of a backup of files lie in a temporary file without a
// name; the result has the path and the facts of the original. `kvd` is the path of the program.
[[nodiscard]] FileResult<Backup> with_records(Backup backup, const std::string& kvd);

}  // namespace starling::backup
