// Brings back what a record of a backup has and the database lacks (docs/backup.md).
#pragma once

#include <cstdint>

#include "server/replica/objects/commands.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

// Answers of `restore` for a record of which nothing comes back, besides 0: all of it is here.
inline constexpr std::int64_t restore_expired = -1;     // the deadline of the key has passed
inline constexpr std::int64_t restore_other_type = -2;  // the key holds another type now
inline constexpr std::int64_t restore_cut_short = -3;   // a changed list has only earlier parts

// A restore never takes anything away. Elements, fields, members and entries that are missing come
// back. Everything else comes back only if it does not exist: a string, a list, a flag, a register,
// a consumer group. So a second restore of the same record writes nothing.
// `object` is the key of the command, and args[0] the record. Returns the number of elements that
// came back. With `number` = 1 it only counts them.
[[nodiscard]] wire::Result restore_record(Object& object, const wire::Command& command,
                                          const CommandLimits& limits);

}  // namespace starling::replica
