// Finds the command of a request, and decides whether it may run now.
#pragma once

#include "server/resp/call.h"

namespace starling::resp {

// Rejects the request, blocks it, queues it for EXEC, or passes it to the session's Executor.
void dispatch(Session& session, Args args);

}  // namespace starling::resp
