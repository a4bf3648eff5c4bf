// Checks the files of a state for the corruption that RocksDB does not find.
#pragma once

#include <cstdint>
#include <memory>

#include <rocksdb/file_system.h>

namespace starling {

// Of all tables of a state. Later versions have another footer, with a checksum.
inline constexpr std::uint32_t table_format_version = 5;

// In the returned file system these files fail to open, with the status of a corruption:
// - A table with a corrupt footer. The footer has no checksum, and RocksDB 7.8 trusts it: a corrupt
//   size ends the process with bad_alloc, and a corrupt version with an assertion.
// - A MANIFEST with zeros between its records. RocksDB takes them for padding, so the state would
//   lack the tables that the zeroed records have added.
// - A MANIFEST with a record of an unknown type. RocksDB 9.10 may read that in an endless loop.
[[nodiscard]] std::shared_ptr<rocksdb::FileSystem> with_file_checks(
    const std::shared_ptr<rocksdb::FileSystem>& base);

}  // namespace starling
