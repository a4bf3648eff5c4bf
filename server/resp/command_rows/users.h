// Users and their permissions. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo acl_subcommands[] = {
    {"acl|cat", -2, noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "The categories of commands, or the commands of one", ReplyShape::set, {},
     "[category]"},
    {"acl|deluser", -3, admin | noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "Removes users on all nodes, and ends their connections", ReplyShape::integer, {},
     "username [username ...]"},
    {"acl|dryrun", -4, admin | noscript | loading | stale, 0, 0, 0, Group::server, "7.0.0",
     "Whether a user may run a command", ReplyShape::mixed, {},
     "username command [argument ...]"},
    {"acl|genpass", -2, noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "A random password", ReplyShape::bulk, {},
     "[bits]"},
    {"acl|getuser", 3, admin | noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "The passwords and permissions of a user", ReplyShape::map, {},
     "username"},
    {"acl|help", 2, loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "Help on ACL", ReplyShape::array, {},
     ""},
    {"acl|list", 2, admin | noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "All users as lines of a users file", ReplyShape::array, {},
     ""},
    {"acl|load", 2, admin | noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "Makes the users of the cluster those of the file of kvd --acl-file", ReplyShape::ok, {},
     ""},
    {"acl|log", -2, admin | noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "The latest refused commands and logins at this node", ReplyShape::mixed, {},
     "[count|RESET]"},
    {"acl|save", 2, admin | noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "Writes all users to the file of kvd --acl-file", ReplyShape::ok, {},
     ""},
    {"acl|setuser", -3, admin | noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "Creates or changes a user, on all nodes", ReplyShape::ok, {},
     "username [rule [rule ...]]"},
    {"acl|users", 2, admin | noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "The names of all users", ReplyShape::array, {},
     ""},
    {"acl|whoami", 2, noscript | loading | stale, 0, 0, 0, Group::server, "6.0.0",
     "The user of this connection", ReplyShape::bulk, {},
     ""},
};

inline constexpr CommandInfo user_rows[] = {
    {"acl", -2, no_flags, 0, 0, 0, Group::server, "6.0.0",
     "Users and their permissions", ReplyShape::mixed, acl_subcommands,
     "subcommand ..."},
};
// clang-format on

}  // namespace starling::resp::command_rows
