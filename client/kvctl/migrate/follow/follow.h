// import --from-redis --follow: a full copy, and then every change.
#pragma once

#include <optional>

#include "client/kvctl/base/command.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/redis_cluster.h"

namespace starling::cli {

// Returns the exit code. Ends when everything that the server, or all masters of the cluster, have
// written until Ctrl-C is on the node, or until now with --until-caught-up.
int follow_redis(const Globals& globals, const Invocation& call, const ImportOptions& options,
                 const migration::RedisServer& server,
                 const std::optional<migration::RedisCluster>& cluster);

}  // namespace starling::cli
