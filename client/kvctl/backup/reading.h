// Reads the records of a backup in order, and checks all of them.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "client/kvctl/backup/backup_file.h"
#include "crdt/object_record.h"

namespace starling::backup {

// Hears of each record, decoded and as it is stored. False ends the reading.
using UseRecord = std::function<bool(const ObjectRecord& record, std::string_view bytes)>;
// Reads one block. Returns false if `use` has ended the reading.
[[nodiscard]] FileResult<bool> read_block(const Backup& backup, const IndexEntry& entry,
                                          const UseRecord& use);

// The bytes that `read_block` would give for this record.
[[nodiscard]] std::string bytes_of_record(const ObjectRecord& record);

}  // namespace starling::backup
