// export --to-redis: writes all keys into a running server or cluster.
#pragma once

#include "client/kvctl/base/command.h"

namespace starling::cli {

// Returns the exit code.
int export_to_redis(Session& session, const Invocation& call);

}  // namespace starling::cli
