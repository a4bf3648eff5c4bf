// Transactions. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo transaction_rows[] = {
    {"multi", 1, noscript | loading | stale | fast | allow_busy, 0, 0, 0, Group::transactions, "1.2.0",
     "Begins a transaction: queues the following commands", ReplyShape::ok, {},
     ""},
    {"exec", 1, noscript | loading | stale | skip_slowlog, 0, 0, 0, Group::transactions, "1.2.0",
     "Runs the queued commands, or none if a watched key has changed", ReplyShape::mixed, {},
     ""},
    {"discard", 1, noscript | loading | stale | fast | allow_busy, 0, 0, 0, Group::transactions, "2.0.0",
     "Discards the queued commands", ReplyShape::ok, {},
     ""},
    {"watch", -2, noscript | loading | stale | fast | allow_busy, 1, -1, 1, Group::transactions, "2.2.0",
     "Lets the next EXEC fail if one of these keys changes", ReplyShape::ok, {},
     "key [key ...]"},
    {"unwatch", 1, noscript | loading | stale | fast | allow_busy, 0, 0, 0, Group::transactions, "2.2.0",
     "Ends the watch of all keys", ReplyShape::ok, {},
     ""},
};
// clang-format on

}  // namespace starling::resp::command_rows
