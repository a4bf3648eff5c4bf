// Publish and subscribe. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo pubsub_subcommands[] = {
    {"pubsub|channels", -2, pubsub | loading | stale, 0, 0, 0, Group::pubsub, "2.8.0",
     "The channels with subscribers", ReplyShape::set, {},
     "[pattern]"},
    {"pubsub|help", 2, loading | stale, 0, 0, 0, Group::pubsub, "6.2.0",
     "Help on PUBSUB", ReplyShape::array, {},
     ""},
    {"pubsub|numpat", 2, pubsub | loading | stale, 0, 0, 0, Group::pubsub, "2.8.0",
     "The number of patterns with subscribers", ReplyShape::integer, {},
     ""},
    {"pubsub|numsub", -2, pubsub | loading | stale, 0, 0, 0, Group::pubsub, "2.8.0",
     "The number of subscribers of each of these channels", ReplyShape::map, {},
     "[channel [channel ...]]"},
    {"pubsub|shardchannels", -2, pubsub | loading | stale, 0, 0, 0, Group::pubsub, "7.0.0",
     "The shard channels with subscribers", ReplyShape::set, {},
     "[pattern]"},
    {"pubsub|shardnumsub", -2, pubsub | loading | stale, 0, 0, 0, Group::pubsub, "7.0.0",
     "The number of subscribers of each of these shard channels", ReplyShape::map, {},
     "[shardchannel [shardchannel ...]]"},
};

inline constexpr CommandInfo pubsub_rows[] = {
    {"subscribe", -2, pubsub | noscript | loading | stale, 0, 0, 0, Group::pubsub, "2.0.0",
     "Subscribes to channels", ReplyShape::push, {},
     "channel [channel ...]"},
    {"unsubscribe", -1, pubsub | noscript | loading | stale, 0, 0, 0, Group::pubsub, "2.0.0",
     "Unsubscribes from channels, or from all", ReplyShape::push, {},
     "[channel [channel ...]]"},
    {"psubscribe", -2, pubsub | noscript | loading | stale, 0, 0, 0, Group::pubsub, "2.0.0",
     "Subscribes to the channels that match patterns", ReplyShape::push, {},
     "pattern [pattern ...]"},
    {"punsubscribe", -1, pubsub | noscript | loading | stale, 0, 0, 0, Group::pubsub, "2.0.0",
     "Unsubscribes from patterns, or from all", ReplyShape::push, {},
     "[pattern [pattern ...]]"},
    {"publish", 3, pubsub | loading | stale | fast, 0, 0, 0, Group::pubsub, "2.0.0",
     "Sends a message to the subscribers of a channel", ReplyShape::integer, {},
     "channel message"},
    {"ssubscribe", -2, pubsub | noscript | loading | stale, 1, -1, 1, Group::pubsub, "7.0.0",
     "Subscribes to shard channels, whose messages stay within their shard", ReplyShape::push, {},
     "shardchannel [shardchannel ...]"},
    {"sunsubscribe", -1, pubsub | noscript | loading | stale, 1, -1, 1, Group::pubsub, "7.0.0",
     "Unsubscribes from shard channels, or from all", ReplyShape::push, {},
     "[shardchannel [shardchannel ...]]"},
    {"spublish", 3, pubsub | loading | stale | fast, 1, 1, 1, Group::pubsub, "7.0.0",
     "Sends a message to the subscribers of a shard channel", ReplyShape::integer, {},
     "shardchannel message"},
    {"pubsub", -2, no_flags, 0, 0, 0, Group::pubsub, "2.8.0",
     "Information about channels and subscribers", ReplyShape::mixed, pubsub_subcommands,
     "subcommand ..."},
};
// clang-format on

}  // namespace starling::resp::command_rows
