// Receives the files of another node's state in a folder below incoming/ (decision 0057).
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>

#include "storage/rocksdb/free_space.h"
#include "storage/rocksdb/state_database.h"
#include "storage/state_files.h"

namespace starling {

// The files have `bytes` together, and will replace `state`.
[[nodiscard]] StoreResult<std::shared_ptr<IncomingFiles>> begin_incoming_folder(
    StateDatabase& state, const std::filesystem::path& incoming, const FreeSpace& free_space,
    std::uint64_t bytes);

}  // namespace starling
