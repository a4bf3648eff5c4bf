// Reads the small objects of a snapshot for the memtable (R5.3).
#pragma once

#include <string>
#include <vector>

#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/pages/snapshot_reader.h"
#include "server/replica/memtable/stored/loader.h"

namespace starling::replica {

struct PreloadPage {
  std::vector<PreloadedObject> objects;  // each has a value
};

// Reads whole objects from the cursor of the page on. Returns the cursor of the next page; empty:
// this is the last one.
[[nodiscard]] std::string preload_page(const SnapshotJob::Params& params, SnapshotReader& reader,
                                       SnapshotJobDone& done);

}  // namespace starling::replica
