// Imports a dump file of Redis.
#pragma once

#include <string>

#include "client/kvctl/base/command.h"
#include "client/kvctl/os/byte_source.h"

namespace starling::cli {

// Returns the exit code. `source` is at its beginning.
int import_dump_of_redis(Session& session, const Invocation& call, const std::string& path,
                         ByteSource source);

}  // namespace starling::cli
