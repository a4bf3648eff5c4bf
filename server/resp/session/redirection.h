// Sends clients for Redis Cluster to the shard that owns their keys (R11.4).
#pragma once

#include <string>

#include "server/resp/call.h"

namespace starling::resp {

// MOVED, CROSSSLOT or CLUSTERDOWN; empty if the request may run here, or has blocked. This looks at
// the keys that the arguments name. The guard of the transaction sees all others.
[[nodiscard]] std::string redirection_of(Session& session, const CommandInfo& info, Args args);

}  // namespace starling::resp
