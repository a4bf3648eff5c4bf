// A page of an export: lines of NDJSON (object_lines.h).
#pragma once

#include <string>

#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/pages/snapshot_reader.h"

namespace starling::replica {

// Adds lines to `done.items` until the page is full. A collection that is larger than a line is
// read in parts and may span several pages. Returns the cursor of the next page: the stored key of
// the next element of such a collection, or else the key prefix of the next object; empty: this is
// the last page.
[[nodiscard]] std::string export_page(const SnapshotJob::Params& params, SnapshotReader& reader,
                                      SnapshotJobDone& done);

}  // namespace starling::replica
