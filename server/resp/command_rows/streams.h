// Streams. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo xgroup_rows[] = {
    {"xgroup|create", -5, write | denyoom, 2, 2, 1, Group::stream, "5.0.0",
     "Creates a consumer group, which reads the entries behind an ID", ReplyShape::ok, {},
     "key group id|$ [MKSTREAM] [ENTRIESREAD entries_read]"},
    {"xgroup|createconsumer", 5, write | denyoom, 2, 2, 1, Group::stream, "6.2.0",
     "Creates a consumer in a group", ReplyShape::integer, {},
     "key group consumer"},
    {"xgroup|delconsumer", 5, write, 2, 2, 1, Group::stream, "5.0.0",
     "Removes a consumer with its pending entries", ReplyShape::integer, {},
     "key group consumer"},
    {"xgroup|destroy", 4, write, 2, 2, 1, Group::stream, "5.0.0",
     "Removes a consumer group", ReplyShape::integer, {},
     "key group"},
    {"xgroup|help", 2, loading | stale, 0, 0, 0, Group::stream, "5.0.0",
     "Explains the subcommands", ReplyShape::text, {},
     ""},
    {"xgroup|setid", -5, write, 2, 2, 1, Group::stream, "5.0.0",
     "Sets the last delivered ID of a group", ReplyShape::ok, {},
     "key group id|$ [ENTRIESREAD entries_read]"},
};

inline constexpr CommandInfo xinfo_rows[] = {
    {"xinfo|consumers", 4, readonly, 2, 2, 1, Group::stream, "5.0.0",
     "The consumers of a group", ReplyShape::array, {},
     "key group"},
    {"xinfo|groups", 3, readonly, 2, 2, 1, Group::stream, "5.0.0",
     "The consumer groups of a stream", ReplyShape::array, {},
     "key"},
    {"xinfo|help", 2, loading | stale, 0, 0, 0, Group::stream, "5.0.0",
     "Explains the subcommands", ReplyShape::text, {},
     ""},
    {"xinfo|stream", -3, readonly, 2, 2, 1, Group::stream, "5.0.0",
     "Information about a stream; with FULL also its first entries", ReplyShape::map, {},
     "key [FULL [COUNT count]]"},
};

inline constexpr CommandInfo stream_rows[] = {
    {"xack", -4, write | fast, 1, 1, 1, Group::stream, "5.0.0",
     "Removes entries from the pending ones of a group", ReplyShape::integer, {},
     "key group id [id ...]"},
    {"xackdel", -6, write | fast, 1, 1, 1, Group::stream, "8.2.0",
     "Acknowledges pending entries, and removes them from the stream", ReplyShape::array, {},
     "key group [KEEPREF|DELREF|ACKED] IDS numids id [id ...]"},
    {"xadd", -5, write | denyoom | fast, 1, 1, 1, Group::stream, "5.0.0",
     "Adds an entry behind all others, and may remove the oldest ones", ReplyShape::mixed, {},
     "key [NOMKSTREAM] [MAXLEN|MINID [=|~] threshold [LIMIT count]] *|id field value [field value ...]"},
    {"xautoclaim", -6, write | fast, 1, 1, 1, Group::stream, "6.2.0",
     "Gives the pending entries that are idle for long to a consumer", ReplyShape::mixed, {},
     "key group consumer min-idle-time start [COUNT count] [JUSTID]"},
    {"xclaim", -6, write | fast, 1, 1, 1, Group::stream, "5.0.0",
     "Gives pending entries to a consumer", ReplyShape::mixed, {},
     "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]"},
    {"xdel", -3, write | fast, 1, 1, 1, Group::stream, "5.0.0",
     "Removes entries by their IDs", ReplyShape::integer, {},
     "key id [id ...]"},
    {"xdelex", -5, write | fast, 1, 1, 1, Group::stream, "8.2.0",
     "Removes entries by their IDs, with regard to the consumer groups", ReplyShape::array, {},
     "key [KEEPREF|DELREF|ACKED] IDS numids id [id ...]"},
    {"xgroup", -2, no_flags, 0, 0, 0, Group::stream, "5.0.0",
     "Manages consumer groups", ReplyShape::mixed, xgroup_rows,
     "subcommand [argument ...]"},
    {"xinfo", -2, no_flags, 0, 0, 0, Group::stream, "5.0.0",
     "Information about streams", ReplyShape::mixed, xinfo_rows,
     "subcommand [argument ...]"},
    {"xlen", 2, readonly | fast, 1, 1, 1, Group::stream, "5.0.0",
     "The number of entries of a stream", ReplyShape::integer, {},
     "key"},
    {"xpending", -3, readonly, 1, 1, 1, Group::stream, "5.0.0",
     "The entries that were delivered and not acknowledged", ReplyShape::mixed, {},
     "key group [[IDLE min-idle-time] start end count [consumer]]"},
    {"xrange", -4, readonly, 1, 1, 1, Group::stream, "5.0.0",
     "The entries in a range of IDs", ReplyShape::array, {},
     "key start end [COUNT count]"},
    {"xread", -4, readonly | blocking | movablekeys, 0, 0, 0, Group::stream, "5.0.0",
     "The entries behind an ID in each stream, or waits for one", ReplyShape::mixed, {},
     "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]"},
    {"xreadgroup", -7, write | blocking | movablekeys, 0, 0, 0, Group::stream, "5.0.0",
     "The next entries of a consumer group, or those that a consumer has not acknowledged", ReplyShape::mixed, {},
     "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id [id ...]"},
    {"xrevrange", -4, readonly, 1, 1, 1, Group::stream, "5.0.0",
     "The entries in a range of IDs, the last one first", ReplyShape::array, {},
     "key end start [COUNT count]"},
    {"xsetid", -3, write | denyoom | fast, 1, 1, 1, Group::stream, "5.0.0",
     "Sets the last ID of a stream", ReplyShape::ok, {},
     "key last-id [ENTRIESADDED entries_added] [MAXDELETEDID max_deleted_entry_id]"},
    {"xtrim", -4, write, 1, 1, 1, Group::stream, "5.0.0",
     "Removes the oldest entries", ReplyShape::integer, {},
     "key MAXLEN|MINID [=|~] threshold [LIMIT count]"},
};
// clang-format on

}  // namespace starling::resp::command_rows
