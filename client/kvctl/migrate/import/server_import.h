// import --from-redis: copies the keys of a running server or cluster.
#pragma once

#include "client/kvctl/base/command.h"

namespace starling::cli {

// Returns the exit code.
int import_from_redis(Session& session, const Invocation& call);

}  // namespace starling::cli
