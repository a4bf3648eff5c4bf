// Migration from and to Redis: the parts of `import` and `export` that deal with a Redis.
#pragma once

#include <string>

#include "client/cli/command_table.h"
#include "client/cli/output.h"
#include "client/migration/byte_source.h"
#include "client/migration/redis_connection.h"
#include "client/transfer/follow/follow_notes.h"
#include "client/transfer/import_options.h"

namespace starling::cli {

// Each function returns the exit code. `source` is at its beginning.
int import_dump_of_redis(Session& session, const Invocation& call, const std::string& path,
                         migration::ByteSource source);
int import_from_redis(Session& session, const Invocation& call);
int export_to_redis(Session& session, const Invocation& call);

// Prints a line about an import that goes on.
void tell_of_import(const std::string& news);

// The command, "import" or "export", cannot go on because of the Redis. The advice is given unless
// the error has a mend of its own, as a wrong login, a renamed command or a full Redis has.
[[nodiscard]] Failure redis_failure(std::string_view command, const migration::RedisServer& server,
                                    const std::string& error, std::string advice);

// An import with --follow must not go on where it stood after another one has replaced its keys: it
// would repeat changes that the new values contain already.
[[nodiscard]] std::optional<Failure> restart_follow(Session& session, const ImportOptions& options,
                                                    const Streams& streams);

}  // namespace starling::cli
