// Hashes. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo hash_rows[] = {
    {"hdel", -3, write | fast, 1, 1, 1, Group::hash, "2.0.0",
     "Deletes fields, and the key with its last field", ReplyShape::integer, {},
     "key field [field ...]"},
    {"hexists", 3, readonly | fast, 1, 1, 1, Group::hash, "2.0.0",
     "Whether a hash has a field", ReplyShape::integer, {},
     "key field"},
    {"hget", 3, readonly | fast, 1, 1, 1, Group::hash, "2.0.0",
     "The value of one field", ReplyShape::bulk_or_nil, {},
     "key field"},
    {"hgetall", 2, readonly, 1, 1, 1, Group::hash, "2.0.0",
     "All fields with their values", ReplyShape::map, {},
     "key"},
    {"hincrby", 4, write | denyoom | fast, 1, 1, 1, Group::hash, "2.0.0",
     "Adds an integer to a field", ReplyShape::integer, {},
     "key field increment"},
    {"hincrbyfloat", 4, write | denyoom | fast, 1, 1, 1, Group::hash, "2.6.0",
     "Adds a decimal number to a field", ReplyShape::number, {},
     "key field increment"},
    {"hkeys", 2, readonly, 1, 1, 1, Group::hash, "2.0.0",
     "The names of all fields", ReplyShape::set, {},
     "key"},
    {"hlen", 2, readonly | fast, 1, 1, 1, Group::hash, "2.0.0",
     "The number of fields of a hash", ReplyShape::integer, {},
     "key"},
    {"hmget", -3, readonly | fast, 1, 1, 1, Group::hash, "2.0.0",
     "The values of several fields", ReplyShape::array, {},
     "key field [field ...]"},
    {"hmset", -4, write | denyoom | fast, 1, 1, 1, Group::hash, "2.0.0",
     "Sets fields; HSET also returns the number of new ones", ReplyShape::ok, {},
     "key field value [field value ...]"},
    {"hrandfield", -2, readonly, 1, 1, 1, Group::hash, "6.2.0",
     "Random fields of a hash", ReplyShape::random, {},
     "key [count [WITHVALUES]]"},
    {"hscan", -3, readonly, 1, 1, 1, Group::hash, "2.8.0",
     "The fields of a hash with their values, in portions", ReplyShape::scan, {},
     "key cursor [MATCH pattern] [COUNT count] [NOVALUES]"},
    {"hset", -4, write | denyoom | fast, 1, 1, 1, Group::hash, "2.0.0",
     "Sets fields and returns the number of new ones", ReplyShape::integer, {},
     "key field value [field value ...]"},
    {"hsetnx", 4, write | denyoom | fast, 1, 1, 1, Group::hash, "2.0.0",
     "Sets a field that does not exist", ReplyShape::integer, {},
     "key field value"},
    {"hstrlen", 3, readonly | fast, 1, 1, 1, Group::hash, "3.2.0",
     "The number of bytes in the value of a field", ReplyShape::integer, {},
     "key field"},
    {"hvals", 2, readonly, 1, 1, 1, Group::hash, "2.0.0",
     "The values of all fields", ReplyShape::set, {},
     "key"},
};
// clang-format on

}  // namespace starling::resp::command_rows
