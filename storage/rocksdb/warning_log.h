// The file with RocksDB's own warnings.
#pragma once

#include <filesystem>
#include <memory>

#include <rocksdb/env.h>

namespace starling {

// Drops a line that the disk refuses. The logger of RocksDB 7.8 would write on to the failed file,
// which ends Debian's build with an assertion. At 1 MiB the file gets the extension ".1", and a new
// one begins.
[[nodiscard]] std::shared_ptr<rocksdb::Logger> warning_log(std::filesystem::path file);

}  // namespace starling
