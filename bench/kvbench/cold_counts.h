// Counts what a read of a key costs that is only on the disk.
#pragma once

#include <optional>

#include "bench/kvbench/subcommands.h"

namespace starling::bench {

// The searches in RocksDB for one GET, with the files in the page cache. Nullopt if the file system
// lacks RWF_NOWAIT, where a search must be repeated (decision 0037).
[[nodiscard]] std::optional<double> searches_per_cold_read(const Context& context);

}  // namespace starling::bench
