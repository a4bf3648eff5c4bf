// Keeps RocksDB from deleting the MANIFEST that the next start needs.
#pragma once

#include <memory>

#include <rocksdb/file_system.h>

namespace starling {

// If RocksDB 7.8 fails to begin a new MANIFEST, it may count the old one as obsolete all the same
// (VersionSet::ProcessManifestWrites). The next backup or failed compaction then deletes it, and
// the state never opens again. The returned file system keeps the MANIFEST that CURRENT names.
[[nodiscard]] std::shared_ptr<rocksdb::FileSystem> with_manifest_guard(
    const std::shared_ptr<rocksdb::FileSystem>& base);

}  // namespace starling
