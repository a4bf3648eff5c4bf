// HyperLogLogs. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo hyperloglog_rows[] = {
    {"pfadd", -2, write | denyoom | fast, 1, 1, 1, Group::hyperloglog, "2.8.9",
     "Adds elements, and returns whether the estimate may have changed", ReplyShape::integer, {},
     "key [element [element ...]]"},
    {"pfcount", -2, readonly, 1, -1, 1, Group::hyperloglog, "2.8.9",
     "The estimated number of different elements in all these keys together", ReplyShape::integer, {},
     "key [key ...]"},
    {"pfdebug", 3, write | denyoom | admin, 2, 2, 1, Group::hyperloglog, "2.8.9",
     "GETREG shows the registers; the rest is refused here", ReplyShape::array, {},
     "subcommand key"},
    {"pfmerge", -2, write | denyoom, 1, -1, 1, Group::hyperloglog, "2.8.9",
     "Merges HyperLogLogs into the first one", ReplyShape::ok, {},
     "destkey [sourcekey [sourcekey ...]]"},
};
// clang-format on

}  // namespace starling::resp::command_rows
