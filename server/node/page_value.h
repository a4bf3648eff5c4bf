// The answer of /value: the beginning of one key's value (docs/reference/kvd.md).
#pragma once

#include "server/http/admin_query.h"
#include "server/resp/server.h"

namespace starling {

// Runs the commands that read this type, so the user needs their permissions. Reads the copy of
// this node, also of a strong key. Runs on: main thread.
[[nodiscard]] http::CoreAnswer read_value(resp::Server& server, const resp::User& user,
                                          const http::AdminQuery& query);

}  // namespace starling
