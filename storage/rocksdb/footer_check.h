// Checks the footer of each table before RocksDB reads it.
#pragma once

#include <memory>

#include <rocksdb/env.h>

namespace starling {

// The footer has no checksum, and RocksDB 7.8 trusts it: a damaged size ends the process with
// bad_alloc, and a damaged version with an assertion. In the returned environment such a table
// fails to open, with the status of a corruption. `base` may be null.
[[nodiscard]] std::unique_ptr<rocksdb::Env> with_footer_check(rocksdb::Env* base);

}  // namespace starling
