// Exchanges two folders with plain renames, because NFS and CephFS lack RENAME_EXCHANGE.
#pragma once

#include <filesystem>

#include "storage/store.h"

namespace starling {

// Durably gives `own` the content of `other`, and leaves its old content in `other`. After an
// error, as after a crash, `own` may be missing until `recover_folder_exchange` has run.
[[nodiscard]] StoreResult<void> exchange_folders(const std::filesystem::path& own,
                                                 const std::filesystem::path& other);
// Afterwards `own` has all of its old content, or all of the new.
[[nodiscard]] StoreResult<void> recover_folder_exchange(const std::filesystem::path& own);

}  // namespace starling
