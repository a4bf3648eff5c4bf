// Sets. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo set_rows[] = {
    {"sadd", -3, write | denyoom | fast, 1, 1, 1, Group::set, "1.0.0",
     "Adds members and returns the number of new ones", ReplyShape::integer, {},
     "key member [member ...]"},
    {"scard", 2, readonly | fast, 1, 1, 1, Group::set, "1.0.0",
     "The number of members of a set", ReplyShape::integer, {},
     "key"},
    {"sdiff", -2, readonly, 1, -1, 1, Group::set, "1.0.0",
     "The members of the first set that no other set has", ReplyShape::set, {},
     "key [key ...]"},
    {"sdiffstore", -3, write | denyoom, 1, -1, 1, Group::set, "1.0.0",
     "Stores the members of the first set that no other set has", ReplyShape::integer, {},
     "destination key [key ...]"},
    {"sinter", -2, readonly, 1, -1, 1, Group::set, "1.0.0",
     "The members that all sets have", ReplyShape::set, {},
     "key [key ...]"},
    {"sintercard", -3, readonly | movablekeys, 0, 0, 0, Group::set, "7.0.0",
     "The number of members that all sets have", ReplyShape::integer, {},
     "numkeys key [key ...] [LIMIT limit]"},
    {"sinterstore", -3, write | denyoom, 1, -1, 1, Group::set, "1.0.0",
     "Stores the members that all sets have", ReplyShape::integer, {},
     "destination key [key ...]"},
    {"sismember", 3, readonly | fast, 1, 1, 1, Group::set, "1.0.0",
     "Whether a set has a member", ReplyShape::integer, {},
     "key member"},
    {"smembers", 2, readonly, 1, 1, 1, Group::set, "1.0.0",
     "All members of a set", ReplyShape::set, {},
     "key"},
    {"smismember", -3, readonly | fast, 1, 1, 1, Group::set, "6.2.0",
     "Whether a set has each of these members", ReplyShape::array, {},
     "key member [member ...]"},
    {"smove", 4, write | fast, 1, 2, 1, Group::set, "1.0.0",
     "Moves a member from one set to another", ReplyShape::integer, {},
     "source destination member"},
    {"spop", -2, write | fast, 1, 1, 1, Group::set, "1.0.0",
     "Removes and returns random members of a set", ReplyShape::random, {},
     "key [count]"},
    {"srandmember", -2, readonly, 1, 1, 1, Group::set, "1.0.0",
     "Random members of a set", ReplyShape::random, {},
     "key [count]"},
    {"srem", -3, write | fast, 1, 1, 1, Group::set, "1.0.0",
     "Removes members and returns their number", ReplyShape::integer, {},
     "key member [member ...]"},
    {"sscan", -3, readonly, 1, 1, 1, Group::set, "2.8.0",
     "The members of a set, in portions", ReplyShape::scan, {},
     "key cursor [MATCH pattern] [COUNT count]"},
    {"sunion", -2, readonly, 1, -1, 1, Group::set, "1.0.0",
     "The members of all sets together", ReplyShape::set, {},
     "key [key ...]"},
    {"sunionstore", -3, write | denyoom, 1, -1, 1, Group::set, "1.0.0",
     "Stores the members of all sets together", ReplyShape::integer, {},
     "destination key [key ...]"},
};
// clang-format on

}  // namespace starling::resp::command_rows
