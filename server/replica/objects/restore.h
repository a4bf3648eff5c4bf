// Brings back what a record of a backup has and the database lacks
// (docs/reference/backup-details.md).
#pragma once

#include "server/replica/objects/commands.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

// A restore never takes anything away. Elements, fields, members and entries that are missing come
// back. Everything else comes back only if it does not exist: a string, a list, a flag, a register,
// a consumer group. So a second restore of the same record writes nothing.
// `object` is the key of the command, and args[0] the record. wire/restore.h has the flags and
// results.
[[nodiscard]] wire::Result restore_record(Object& object, const wire::Command& command,
                                          const CommandLimits& limits);

}  // namespace starling::replica
