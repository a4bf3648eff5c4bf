// Checks the footer of each table before RocksDB reads it.
#pragma once

#include <cstdint>
#include <memory>

#include <rocksdb/file_system.h>

namespace starling {

// Of all tables of a state. Later versions have another footer, with a checksum.
inline constexpr std::uint32_t table_format_version = 5;

// The footer has no checksum, and RocksDB 7.8 trusts it: a corrupt size ends the process with
// bad_alloc, and a corrupt version with an assertion. In the returned file system such a table
// fails to open, with the status of a corruption.
[[nodiscard]] std::shared_ptr<rocksdb::FileSystem> with_footer_check(
    const std::shared_ptr<rocksdb::FileSystem>& base);

}  // namespace starling
