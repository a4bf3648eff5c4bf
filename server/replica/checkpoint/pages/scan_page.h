// A page of `scan` of the native protocol: the keys of one database that begin with a prefix.
#pragma once

#include <string>

#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/pages/snapshot_reader.h"

namespace starling::replica {

// Adds the visible keys from the cursor on to `done.items`, up to the limit. Returns the cursor of
// the next page; empty: this is the last one.
[[nodiscard]] std::string scan_page(const SnapshotJob::Params& params, SnapshotReader& reader,
                                    SnapshotJobDone& done);

}  // namespace starling::replica
