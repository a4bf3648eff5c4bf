// Scripts and functions. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo function_subcommands[] = {
    {"function|delete", 3, write | noscript, 0, 0, 0, Group::scripting, "7.0.0",
     "Deletes a library, on all nodes", ReplyShape::ok, {},
     "library-name"},
    {"function|dump", 2, noscript, 0, 0, 0, Group::scripting, "7.0.0",
     "All libraries as bytes for FUNCTION RESTORE, here or in Redis", ReplyShape::bulk, {},
     ""},
    {"function|flush", -2, write | noscript, 0, 0, 0, Group::scripting, "7.0.0",
     "Deletes all libraries, on all nodes", ReplyShape::ok, {},
     "[ASYNC|SYNC]"},
    {"function|help", 2, loading | stale, 0, 0, 0, Group::scripting, "7.0.0",
     "Help on FUNCTION", ReplyShape::array, {},
     ""},
    {"function|kill", 2, noscript | allow_busy, 0, 0, 0, Group::scripting, "7.0.0",
     "Stops the running function if it has written nothing", ReplyShape::ok, {},
     ""},
    {"function|list", -2, noscript, 0, 0, 0, Group::scripting, "7.0.0",
     "The libraries", ReplyShape::array, {},
     "[LIBRARYNAME pattern] [WITHCODE]"},
    {"function|load", -3, write | denyoom | noscript, 0, 0, 0, Group::scripting, "7.0.0",
     "Makes a library known to all nodes", ReplyShape::bulk, {},
     "[REPLACE] code"},
    {"function|restore", -3, write | denyoom | noscript, 0, 0, 0, Group::scripting, "7.0.0",
     "Loads the libraries of FUNCTION DUMP", ReplyShape::ok, {},
     "serialized-value [FLUSH|APPEND|REPLACE]"},
    {"function|stats", 2, noscript | allow_busy, 0, 0, 0, Group::scripting, "7.0.0",
     "The function that is running, and how many there are", ReplyShape::map, {},
     ""},
};

inline constexpr CommandInfo script_subcommands[] = {
    {"script|debug", 3, noscript, 0, 0, 0, Group::scripting, "3.2.0",
     "Refused here: there is no debugger", ReplyShape::ok, {},
     "YES|SYNC|NO"},
    {"script|exists", -3, noscript, 0, 0, 0, Group::scripting, "2.6.0",
     "Whether each of these scripts is known", ReplyShape::array, {},
     "sha1 [sha1 ...]"},
    {"script|flush", -2, noscript, 0, 0, 0, Group::scripting, "2.6.0",
     "Forgets all scripts, on all nodes", ReplyShape::ok, {},
     "[ASYNC|SYNC]"},
    {"script|help", 2, loading | stale, 0, 0, 0, Group::scripting, "5.0.0",
     "Help on SCRIPT", ReplyShape::array, {},
     ""},
    {"script|kill", 2, noscript | allow_busy, 0, 0, 0, Group::scripting, "2.6.0",
     "Stops the running script if it has written nothing", ReplyShape::ok, {},
     ""},
    {"script|load", 3, noscript | stale, 0, 0, 0, Group::scripting, "2.6.0",
     "Makes a script known to all nodes without running it", ReplyShape::bulk, {},
     "script"},
};

inline constexpr CommandInfo scripting_rows[] = {
    {"eval", -3, noscript | stale | skip_monitor | no_mandatory_keys | movablekeys, 0, 0, 0, Group::scripting, "2.6.0",
     "Runs a Lua script", ReplyShape::mixed, {},
     "script numkeys [key ...] [argument ...]"},
    {"evalsha", -3, noscript | stale | skip_monitor | no_mandatory_keys | movablekeys, 0, 0, 0, Group::scripting, "2.6.0",
     "Runs a script by its SHA-1", ReplyShape::mixed, {},
     "sha1 numkeys [key ...] [argument ...]"},
    {"eval_ro", -3, readonly | noscript | stale | skip_monitor | no_mandatory_keys | movablekeys, 0, 0, 0, Group::scripting, "7.0.0",
     "Runs a script that only reads", ReplyShape::mixed, {},
     "script numkeys [key ...] [argument ...]"},
    {"evalsha_ro", -3, readonly | noscript | stale | skip_monitor | no_mandatory_keys | movablekeys, 0, 0, 0, Group::scripting, "7.0.0",
     "Runs a script that only reads, by its SHA-1", ReplyShape::mixed, {},
     "sha1 numkeys [key ...] [argument ...]"},
    {"fcall", -3, noscript | stale | skip_monitor | no_mandatory_keys | movablekeys, 0, 0, 0, Group::scripting, "7.0.0",
     "Runs a function of a library", ReplyShape::mixed, {},
     "function numkeys [key ...] [argument ...]"},
    {"fcall_ro", -3, readonly | noscript | stale | skip_monitor | no_mandatory_keys | movablekeys, 0, 0, 0, Group::scripting, "7.0.0",
     "Runs a function that only reads", ReplyShape::mixed, {},
     "function numkeys [key ...] [argument ...]"},
    {"script", -2, no_flags, 0, 0, 0, Group::scripting, "2.6.0",
     "Scripts that are known", ReplyShape::mixed, script_subcommands,
     "subcommand ..."},
    {"function", -2, no_flags, 0, 0, 0, Group::scripting, "7.0.0",
     "Libraries of functions", ReplyShape::mixed, function_subcommands,
     "subcommand ..."},
};
// clang-format on

}  // namespace starling::resp::command_rows
