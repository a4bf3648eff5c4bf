// Redis Sentinel. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// These only tell addresses, like CLUSTER SLOTS. So they are not in @admin as those of a Sentinel.
// clang-format off
inline constexpr CommandInfo sentinel_subcommands[] = {
    {"sentinel|get-master-addr-by-name", 3, noscript | loading | stale, 0, 0, 0, Group::starling, "0.3.0",
     "The host and the port of the master", ReplyShape::mixed, {},
     "cluster"},
    {"sentinel|help", 2, loading | stale, 0, 0, 0, Group::starling, "0.3.0",
     "Help on SENTINEL", ReplyShape::array, {},
     ""},
    {"sentinel|master", 3, noscript | loading | stale, 0, 0, 0, Group::starling, "0.3.0",
     "The state of the master", ReplyShape::map, {},
     "cluster"},
    {"sentinel|masters", 2, noscript | loading | stale, 0, 0, 0, Group::starling, "0.3.0",
     "The same as a list of one", ReplyShape::array, {},
     ""},
    {"sentinel|myid", 2, noscript | loading | stale, 0, 0, 0, Group::starling, "0.3.0",
     "The id of this node", ReplyShape::bulk, {},
     ""},
    {"sentinel|replicas", 3, noscript | loading | stale, 0, 0, 0, Group::starling, "0.3.0",
     "The connected members other than the master", ReplyShape::array, {},
     "cluster"},
    {"sentinel|sentinels", 3, noscript | loading | stale, 0, 0, 0, Group::starling, "0.3.0",
     "The connected members other than this node", ReplyShape::array, {},
     "cluster"},
    {"sentinel|slaves", 3, noscript | loading | stale, 0, 0, 0, Group::starling, "0.3.0",
     "The older name of SENTINEL REPLICAS", ReplyShape::array, {},
     "cluster"},
};

inline constexpr CommandInfo sentinel_rows[] = {
    {"sentinel", -2, no_flags, 0, 0, 0, Group::starling, "0.3.0",
     "This cluster as clients for Redis Sentinel see it", ReplyShape::mixed, sentinel_subcommands,
     "subcommand ..."},
};
// clang-format on

}  // namespace starling::resp::command_rows
