// Deadlines of hash fields, commands of Redis 7.4 and 8.0. Rows of the command table, which
// command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo hash_deadline_rows[] = {
    {"hexpire", -6, write | denyoom | fast, 1, 1, 1, Group::hash, "7.4.0",
     "Sets the seconds that fields have left", ReplyShape::array, {},
     "key seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]"},
    {"hpexpire", -6, write | denyoom | fast, 1, 1, 1, Group::hash, "7.4.0",
     "Sets the milliseconds that fields have left", ReplyShape::array, {},
     "key milliseconds [NX|XX|GT|LT] FIELDS numfields field [field ...]"},
    {"hexpireat", -6, write | denyoom | fast, 1, 1, 1, Group::hash, "7.4.0",
     "Sets the time at which fields end, in Unix seconds", ReplyShape::array, {},
     "key unix-time-seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]"},
    {"hpexpireat", -6, write | denyoom | fast, 1, 1, 1, Group::hash, "7.4.0",
     "Sets the time at which fields end, in Unix milliseconds", ReplyShape::array, {},
     "key unix-time-milliseconds [NX|XX|GT|LT] FIELDS numfields field [field ...]"},
    {"httl", -5, readonly | fast, 1, 1, 1, Group::hash, "7.4.0",
     "The seconds that fields have left", ReplyShape::array, {},
     "key FIELDS numfields field [field ...]"},
    {"hpttl", -5, readonly | fast, 1, 1, 1, Group::hash, "7.4.0",
     "The milliseconds that fields have left", ReplyShape::array, {},
     "key FIELDS numfields field [field ...]"},
    {"hexpiretime", -5, readonly | fast, 1, 1, 1, Group::hash, "7.4.0",
     "The time at which fields end, in Unix seconds", ReplyShape::array, {},
     "key FIELDS numfields field [field ...]"},
    {"hpexpiretime", -5, readonly | fast, 1, 1, 1, Group::hash, "7.4.0",
     "The time at which fields end, in Unix milliseconds", ReplyShape::array, {},
     "key FIELDS numfields field [field ...]"},
    {"hpersist", -5, write | fast, 1, 1, 1, Group::hash, "7.4.0",
     "Lets fields stay for ever", ReplyShape::array, {},
     "key FIELDS numfields field [field ...]"},
    {"hgetdel", -5, write | fast, 1, 1, 1, Group::hash, "8.0.0",
     "Returns fields and deletes them", ReplyShape::array, {},
     "key FIELDS numfields field [field ...]"},
    {"hgetex", -5, write | fast, 1, 1, 1, Group::hash, "8.0.0",
     "Returns fields and sets when they end", ReplyShape::array, {},
     "key [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|PERSIST] FIELDS numfields field [field ...]"},
    {"hsetex", -6, write | denyoom | fast, 1, 1, 1, Group::hash, "8.0.0",
     "Sets fields together with the time when they end", ReplyShape::integer, {},
     "key [FNX|FXX] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL] FIELDS numfields field value [field value ...]"},
};
// clang-format on

}  // namespace starling::resp::command_rows
