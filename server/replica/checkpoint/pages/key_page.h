// Adds the keys of a snapshot to the filter of the memtable, some rows at a time (R5.8).
#pragma once

#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/pages/snapshot_reader.h"

namespace starling::replica {

// Reads rows from the cursor of the page on, and adds their objects to `params.filter`. Counts the
// keys, so that the last page finds out whether a scan has ended too early: a key that the filter
// lacks would seem not to exist. Returns the cursor of the next page; empty: this is the last one.
[[nodiscard]] std::string read_keys(const SnapshotJob::Params& params, SnapshotReader& reader,
                                    SnapshotJobDone& done);

}  // namespace starling::replica
