// Reads of tables that fail instead of waiting for the disk (decision 0037).
#pragma once

#include <cstddef>
#include <memory>

#include <rocksdb/file_system.h>

namespace starling {

// While such a scope lives, RocksDB reads on its thread only what the page cache has. Any other
// read fails with the status Incomplete, and so does the opening of a table.
// The flag belongs to the thread, because RocksDB 7.8 does not pass ReadOptions to the reads of
// filters.
class NoWaitScope {
 public:
  explicit NoWaitScope(bool is_active);
  ~NoWaitScope();
  NoWaitScope(const NoWaitScope&) = delete;
  NoWaitScope& operator=(const NoWaitScope&) = delete;

 private:
  bool was_active_;
};

// The default file system, with reads that obey NoWaitScope. Within a scope a read of more than
// `max_bytes` fails, too: its checksum and decompression would hold up the thread. On a file
// system without RWF_NOWAIT all reads fail there, which leaves the block cache.
[[nodiscard]] std::shared_ptr<rocksdb::FileSystem> no_wait_file_system(
    std::size_t max_bytes = 256 << 10);

}  // namespace starling
