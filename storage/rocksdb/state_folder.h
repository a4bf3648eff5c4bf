// A folder with the files of a state, outside of a store: its links, or a copy from a backup.
#pragma once

#include <filesystem>
#include <memory>

#include <rocksdb/db.h>

#include "storage/state_files.h"

namespace starling {

// Links the files of `state` into a new folder below `parent`, which is on the same file system.
[[nodiscard]] StoreResult<std::unique_ptr<StateFiles>> link_state_files(
    rocksdb::DB& state, const std::filesystem::path& parent);

// Checks the checksums of all blocks of a table. `open_state_folder` checks the other files.
[[nodiscard]] StoreResult<void> check_state_file(const std::filesystem::path& file);

// Changes nothing in the folder.
[[nodiscard]] StoreResult<std::unique_ptr<Snapshot>> open_state_folder(
    const std::filesystem::path& folder);

}  // namespace starling
