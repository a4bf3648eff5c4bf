// The parts of /health that describe the other nodes (docs/reference/kvd.md).
#pragma once

#include "common/text/json_writer.h"
#include "server/telemetry/node_status.h"

namespace starling::http {

// Each writes fields into the open object.
void write_peers(JsonWriter& json, const NodeStatus& status);
void write_shards(JsonWriter& json, const NodeStatus& status);

}  // namespace starling::http
