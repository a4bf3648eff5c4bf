// Makes the consumer groups of an exported stream deliver in Redis what they would deliver here.
#pragma once

#include <string>
#include <vector>

#include "client/kvctl/redis/redis_connection.h"

namespace starling::cli {

// Redis has one entry for each ID, and a group has delivered all entries up to its position. Here
// two nodes may have added entries under one ID, and an entry may arrive behind a group's position.
// `commands` are the XSETID, XGROUP and XCLAIM commands that rebuild the state of the stream at
// `node`. They get the IDs and positions that a COPY would have. An error leaves them unchanged.
[[nodiscard]] migration::RedisResult<void> use_exported_ids(
    migration::RedisConnection& node, const std::string& key,
    std::vector<std::vector<std::string>>& commands);

}  // namespace starling::cli
