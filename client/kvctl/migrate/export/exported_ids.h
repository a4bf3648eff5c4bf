// Makes the consumer groups of an exported stream follow the entries that the export renumbers.
#pragma once

#include <string>
#include <vector>

#include "client/kvctl/redis/redis_connection.h"

namespace starling::cli {

// Two nodes may have added entries under one ID, and an export gives all but the first a new one.
// `commands` are the XSETID, XGROUP and XCLAIM commands that rebuild the state of the stream at
// `node`. Returns them with the IDs of the export. Reads all entries if the stream has a group.
[[nodiscard]] migration::RedisResult<std::vector<std::vector<std::string>>> with_exported_ids(
    migration::RedisConnection& node, const std::string& key,
    std::vector<std::vector<std::string>> commands);

}  // namespace starling::cli
