// Converts errors of RocksDB to StoreError.
#pragma once

#include <string_view>

#include <rocksdb/status.h>

#include "storage/disk/errors.h"

namespace starling {

// `doing` names the action and the place, for example "reading a row of /data/state".
[[nodiscard]] StoreError error_from(const rocksdb::Status& status, std::string_view doing);

// True if the data to read is missing, unreadable or changed.
[[nodiscard]] bool is_corruption(const rocksdb::Status& status);

}  // namespace starling
