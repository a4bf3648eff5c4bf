// All differences between the supported versions of RocksDB (docs/internals/dependencies.md).
#pragma once

#include <memory>

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/version.h>
#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>
#endif

namespace starling {

static_assert(ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 708, "Starling needs RocksDB 7.8 or later");

// The output parameter of `DB::Open`. A unique_ptr can be constructed from either.
#if ROCKSDB_MAJOR >= 10
using OpenedDatabase = std::unique_ptr<rocksdb::DB>;
#else
using OpenedDatabase = rocksdb::DB*;
#endif

// 7.8 begins no compaction while files are being ingested.
inline constexpr bool compacts_during_ingestion = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR > 708;

// After a failed write the MANIFEST may name files that RocksDB counts as obsolete. Before 8.9 it
// disables deletions by itself, once for each failure. Later versions protect only the files of
// the first of several failures.
inline void disable_deletions_after_manifest_failure([[maybe_unused]] rocksdb::DB& database) {
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 809
  (void)database.DisableFileDeletions();
#endif
}

// Undoes one of these, but not the hold of a backup.
inline void enable_deletions_once(rocksdb::DB& database) {
#if ROCKSDB_MAJOR >= 9
  (void)database.EnableFileDeletions();
#else
  (void)database.EnableFileDeletions(/*force=*/false);
#endif
}

}  // namespace starling
