// Commands that Redis 7.0 does not have. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo crdt_rows[] = {
    {"crdt.explain", 2, readonly | fast, 1, 1, 1, Group::starling, "0.1.0",
     "The stored values of a key with their dots, origins and times", ReplyShape::mixed, {},
     "key"},
    {"crdt.why", -2, readonly, 1, 1, 1, Group::starling, "0.1.0",
     "Explains the value of a key: its concurrent writes, and the one that won", ReplyShape::mixed, {},
     "key [path]"},
    {"crdt.horizon", 1, readonly | fast, 0, 0, 0, Group::starling, "0.2.0",
     "A stream ID below which no new entry can appear any more", ReplyShape::mixed, {},
     ""},
    {"crdt.changes", -2, readonly | noscript | blocking | no_multi, 0, 0, 0, Group::starling, "0.3.0",
     "The keys that have changed since a cursor, with their present values; any node takes the cursor", ReplyShape::mixed, {},
     "<NOW | ALL | cursor> [PREFIX prefix] [COUNT count] [BLOCK milliseconds] [DETAIL TTL|EVICTION]"},
    {"crdt.conflicts", -1, readonly, 0, 0, 0, Group::starling, "0.1.0",
     "The latest writes that lost to a concurrent one", ReplyShape::mixed, {},
     "[COUNT count] [KEY key]"},
    {"crdt.lost", -2, readonly, 1, 1, 1, Group::starling, "0.3.0",
     "The whole values of a key that lost a conflict and are still stored", ReplyShape::mixed, {},
     "key [id]"},
    {"crdt.promote", -2, write | denyoom, 1, 1, 1, Group::starling, "0.3.0",
     "Makes a value that lost a conflict the winner", ReplyShape::mixed, {},
     "key [id]"},
    {"crdt.status", 1, admin | noscript | loading | stale, 0, 0, 0, Group::starling, "0.1.0",
     "The state of this node and its peers, as `kvctl status -o json` has it", ReplyShape::mixed, {},
     ""},
    {"crdt.report", -5, noscript | loading | stale | skip_monitor | skip_slowlog | fast | no_multi, 0, 0, 0, Group::starling, "0.4.0",
     "Gives this node the figures of a mirror or an MQTT bridge", ReplyShape::ok, {},
     "service direction db subject [field value [field value ...]]"},
    {"crdt.services", -1, admin | noscript | loading | stale | no_multi, 0, 0, 0, Group::starling, "0.4.0",
     "Lists the mirrors and MQTT bridges that report to this node, or forgets one", ReplyShape::mixed, {},
     "[FORGET service direction db subject]"},
    {"crdt.rwadd", -3, write | denyoom | fast, 1, 1, 1, Group::starling, "0.3.0",
     "Adds members to a remove-wins set and returns the number of new ones", ReplyShape::integer, {},
     "key member [member ...]"},
    {"crdt.rwrem", -3, write | fast, 1, 1, 1, Group::starling, "0.3.0",
     "Removes members of a remove-wins set and returns the number that existed", ReplyShape::integer, {},
     "key member [member ...]"},
    {"crdt.rwismember", 3, readonly | fast, 1, 1, 1, Group::starling, "0.3.0",
     "Tests whether a remove-wins set has a member", ReplyShape::integer, {},
     "key member"},
    {"crdt.rwmembers", 2, readonly, 1, 1, 1, Group::starling, "0.3.0",
     "The members of a remove-wins set, sorted", ReplyShape::set, {},
     "key"},
    {"crdt.rwcard", 2, readonly, 1, 1, 1, Group::starling, "0.3.0",
     "The number of members of a remove-wins set", ReplyShape::integer, {},
     "key"},
    {"crdt.dwenable", 2, write | denyoom | fast, 1, 1, 1, Group::starling, "0.3.0",
     "Switches a disable-wins flag on", ReplyShape::ok, {},
     "key"},
    {"crdt.dwdisable", 2, write | fast, 1, 1, 1, Group::starling, "0.3.0",
     "Switches a disable-wins flag off", ReplyShape::ok, {},
     "key"},
    {"crdt.dwget", 2, readonly | fast, 1, 1, 1, Group::starling, "0.3.0",
     "Tests whether a disable-wins flag is on", ReplyShape::integer, {},
     "key"},
    {"waitaof", 4, noscript, 0, 0, 0, Group::starling, "7.2.0",
     "Waits until this connection's writes are on disk, here and at peers: a command of Redis 7.2", ReplyShape::array, {},
     "numlocal numreplicas timeout"},
    {"session", -1, loading | stale | fast, 0, 0, 0, Group::starling, "0.1.0",
     "Returns a token of the writes that this connection has seen, or waits until the node has those of another token", ReplyShape::mixed, {},
     "[token]"},
};
// clang-format on

}  // namespace starling::resp::command_rows
