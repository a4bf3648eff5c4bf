// Answers to clients that read the entries of the log: `kvctl log` and `kvctl backup --from`
// (docs/internals/client-protocol.md, "Backups").
#pragma once

#include <string_view>

#include "server/replica/feed.h"

namespace starling::replica {

// The key of a `backup` command that reads the log.
inline constexpr std::string_view log_query_key = "log";

// With a version vector as its argument, the command asks which records have the later entries.
// With two log positions, it asks for the runs of the first few records between them. The node
// keeps nothing for the client, which must check for gaps.
[[nodiscard]] wire::Result answer_log_query(const wire::Command& command, const Store& store,
                                            const Group& group, const Feed& feed, Now now);

}  // namespace starling::replica
