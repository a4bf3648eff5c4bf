// Redis Cluster. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo cluster_subcommands[] = {
    {"cluster|countkeysinslot", 3, stale, 0, 0, 0, Group::cluster, "3.0.0",
     "The number of keys in a hash slot", ReplyShape::integer, {},
     "slot"},
    {"cluster|getkeysinslot", 4, stale, 0, 0, 0, Group::cluster, "3.0.0",
     "Keys in a hash slot", ReplyShape::array, {},
     "slot count"},
    {"cluster|help", 2, loading | stale, 0, 0, 0, Group::cluster, "5.0.0",
     "Help on CLUSTER", ReplyShape::array, {},
     ""},
    {"cluster|info", 2, stale, 0, 0, 0, Group::cluster, "3.0.0",
     "The state of the cluster", ReplyShape::text, {},
     ""},
    {"cluster|keyslot", 3, stale, 0, 0, 0, Group::cluster, "3.0.0",
     "The hash slot of a key", ReplyShape::integer, {},
     "key"},
    {"cluster|myid", 2, stale, 0, 0, 0, Group::cluster, "3.0.0",
     "The id of this node", ReplyShape::bulk, {},
     ""},
    {"cluster|myshardid", 2, loading | stale, 0, 0, 0, Group::cluster, "7.2.0",
     "The id of this node's shard", ReplyShape::bulk, {},
     ""},
    {"cluster|nodes", 2, stale, 0, 0, 0, Group::cluster, "3.0.0",
     "The nodes, one line each", ReplyShape::text, {},
     ""},
    {"cluster|shards", 2, stale, 0, 0, 0, Group::cluster, "7.0.0",
     "The nodes and slots of each shard", ReplyShape::array, {},
     ""},
    {"cluster|slots", 2, stale, 0, 0, 0, Group::cluster, "3.0.0",
     "All slots and the nodes that serve them, the nearest first", ReplyShape::array, {},
     ""},
};

inline constexpr CommandInfo cluster_rows[] = {
    {"cluster", -2, no_flags, 0, 0, 0, Group::cluster, "3.0.0",
     "This cluster as clients for Redis Cluster see it (kvd --shard or --redis-cluster)", ReplyShape::mixed, cluster_subcommands,
     "subcommand ..."},
    {"asking", 1, fast, 0, 0, 0, Group::cluster, "3.0.0",
     "Accepted, but never needed: no reply is ASK", ReplyShape::ok, {},
     ""},
    {"readonly", 1, loading | stale | fast, 0, 0, 0, Group::cluster, "3.0.0",
     "Accepted from clients that take this node for a replica", ReplyShape::ok, {},
     ""},
    {"readwrite", 1, loading | stale | fast, 0, 0, 0, Group::cluster, "3.0.0",
     "Takes READONLY back", ReplyShape::ok, {},
     ""},
};
// clang-format on

}  // namespace starling::resp::command_rows
