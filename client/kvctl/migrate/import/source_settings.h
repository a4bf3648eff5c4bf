// The configuration of a source, as far as it matters to an import.
#pragma once

#include <optional>

#include "client/kvctl/base/output.h"
#include "client/kvctl/redis/redis_connection.h"

namespace starling::cli {

// Prints the settings on which applications may rely, and which no import copies.
void report_source_settings(migration::RedisConnection& redis);

// Warns if the server may have TTLs that a copy without --follow cannot see.
void warn_of_member_ttls(migration::RedisConnection& redis);

// The failure for a server whose replicas do not get all of its changes.
[[nodiscard]] std::optional<Failure> refusal_to_follow(migration::RedisConnection& redis);

}  // namespace starling::cli
