// The messages that several kinds of imports, and the export to a Redis, have in common.
#pragma once

#include <string>
#include <string_view>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/redis/redis_connection.h"

namespace starling::cli {

// Prints a line about an import that continues.
void print_import_note(const std::string& news);
// Says that the import leaves out the keys that its journal names.
void print_journal_note();
// The file of --journal cannot be written; `errno` has the reason.
[[nodiscard]] Failure journal_failure(const Invocation& call);

// The command, "import" or "export", cannot go on because of the Redis. The advice is given unless
// the error has a fix of its own, as a wrong login, a renamed command or a full Redis has.
[[nodiscard]] Failure redis_failure(std::string_view command, const migration::RedisServer& server,
                                    const migration::RedisError& error, std::string advice);

}  // namespace starling::cli
