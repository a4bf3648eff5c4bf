// PUBLISH, SUBSCRIBE and their variants. Messages reach all connected nodes.
// Patterns and names of channels are those of this node.
#include <optional>
#include <string>
#include <vector>

#include "common/text/glob.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

// Each name is confirmed with a reply of its own, so one command has several replies. CLIENT REPLY
// OFF does not suppress them, as in Redis.
void confirm(Call& call, std::string_view verb, std::optional<std::string_view> name,
             std::size_t count) {
  std::string apart;
  ReplyWriter writer(apart);
  writer.set_protocol(call.reply.protocol());
  const bool off = call.session.replies().mode() != ReplyMode::on;
  ReplyWriter& reply = off ? writer : call.reply;
  reply.push(3);
  reply.bulk(verb);
  name ? reply.bulk(*name) : reply.nil();
  reply.integer(static_cast<std::int64_t>(count));
  if (off) {
    call.session.push(apart);
  }
}

bool name_fits(const Call& call, std::string_view what, std::string_view name, std::size_t limit) {
  if (name.size() <= limit) {
    return true;
  }
  call.reply.error("ERR a " + std::string(what) + " has " + std::to_string(name.size()) +
                   " bytes; the limit is " + std::to_string(limit));
  return false;
}

bool names_fit(const Call& call, std::string_view what, std::size_t limit) {
  std::size_t more = 0;
  for (const std::string_view name : call.args.subspan(1)) {
    if (!name_fits(call, what, name, limit)) {
      return false;
    }
    more += Subscriptions::bytes_for(name);
  }
  if (call.session.subscriptions().bytes() + more > Subscriptions::max_bytes) {
    call.reply.error("ERR too many subscriptions: one connection may hold " +
                     std::to_string(Subscriptions::max_bytes) + " bytes of them");
    return false;
  }
  return true;
}

std::size_t count(const Call& call, Space space) {
  return call.session.subscriptions().count(space);
}

template <Space space>
void subscribe(Call& call) {
  if (space == Space::shard && call.tx != nullptr) {
    call.reply.error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
    return;
  }
  if (!names_fit(call, "channel's name", max_channel_bytes)) {
    return;
  }
  for (const std::string_view channel : call.args.subspan(1)) {
    call.server.pubsub().subscribe(call.session, space, channel);
    confirm(call, call.info.name, channel, count(call, space));
  }
}

void psubscribe(Call& call) {
  if (!names_fit(call, "pattern", max_pattern_bytes)) {
    return;
  }
  for (const std::string_view pattern : call.args.subspan(1)) {
    call.server.pubsub().subscribe_pattern(call.session, pattern);
    confirm(call, "psubscribe", pattern, count(call, Space::channel));
  }
}

// The names in the request, or all subscribed names if it has none.
std::vector<std::string> names(const Call& call, const auto& all) {
  if (call.size() == 1) {
    return {all.begin(), all.end()};
  }
  return {call.args.begin() + 1, call.args.end()};
}

template <Space space>
void unsubscribe(Call& call) {
  const auto channels = names(call, call.session.subscriptions().channels(space));
  for (const std::string& channel : channels) {
    call.server.pubsub().unsubscribe(call.session, space, channel);
    confirm(call, call.info.name, channel, count(call, space));
  }
  if (channels.empty()) {
    confirm(call, call.info.name, std::nullopt, count(call, space));
  }
}

void punsubscribe(Call& call) {
  const auto patterns = names(call, call.session.subscriptions().patterns());
  for (const std::string& pattern : patterns) {
    call.server.pubsub().unsubscribe_pattern(call.session, pattern);
    confirm(call, "punsubscribe", pattern, count(call, Space::channel));
  }
  if (patterns.empty()) {
    confirm(call, "punsubscribe", std::nullopt, count(call, Space::channel));
  }
}

// Makes the client wait while a peer is behind with the messages of this channel. A transaction
// cannot wait in its middle.
bool waits_for_peers(Call& call) {
  Backend& backend = call.server.backend();
  const std::uint64_t since_us = call.session.request().arrived_us();
  const std::uint64_t now_us = call.session.request().now_us();
  const std::uint64_t delay_us = backend.replica().channels().delay_us(call[1], now_us);
  if (call.tx != nullptr || now_us >= since_us + delay_us) {
    return false;
  }
  backend.wake_by(since_us + delay_us);
  call.session.block(BlockReason::node_busy);
  return true;
}

template <Space space>
void publish(Call& call) {
  if (name_fits(call, "channel's name", call[1], max_channel_bytes)) {
    if (call.session.executor().defers_messages()) {
      call.session.effects().script_output().publish(
          {std::string(call[1]), std::string(call[2]), space == Space::shard});
      call.reply.integer(static_cast<std::int64_t>(call.server.pubsub().reach(space, call[1])));
      return;
    }
    if (waits_for_peers(call)) {
      return;
    }
    const std::size_t receivers = call.server.pubsub().publish(space, call[1], call[2]);
    call.server.backend().want_tick(receivers * call[2].size());
    call.reply.integer(
        static_cast<std::int64_t>(receivers + call.server.pubsub().elsewhere(space, call[1])));
  }
}

template <Space space>
void channels(Call& call) {
  if (call.size() > 3) {
    call.wrong_subcommand();
    return;
  }
  if (call.size() == 3 && !name_fits(call, "pattern", call[2], max_pattern_bytes)) {
    return;
  }
  const Glob wanted(call.size() == 3 ? call[2] : "*");
  auto names = call.server.pubsub().channels(space);
  std::erase_if(names, [&](std::string_view name) { return !wanted.matches(name); });
  call.reply.array(names.size());
  for (const std::string_view name : names) {
    call.reply.bulk(name);
  }
}

// Clients for Redis Cluster add up the answers of the nodes. With shards, each node counts its own
// subscribers. Without, it counts all for the sake of other clients, unless it is asked as a
// replica.
template <Space space>
void numsub(Call& call) {
  const PubSub& pubsub = call.server.pubsub();
  const auto subscribers = [&](std::string_view channel) -> std::size_t {
    if (call.server.shard().served() != nullptr) {
      return pubsub.listeners(space, channel);
    }
    return call.session.client.known_member_changes
               ? 0
               : pubsub.listeners(space, channel) + pubsub.elsewhere(space, channel);
  };
  const auto channels = call.args.subspan(2);
  call.reply.array(2 * channels.size());
  for (const std::string_view channel : channels) {
    call.reply.bulk(channel);
    call.reply.integer(static_cast<std::int64_t>(subscribers(channel)));
  }
}

void numpat(Call& call) {
  call.reply.integer(static_cast<std::int64_t>(call.server.pubsub().patterns()));
}

}  // namespace

CommandRows pubsub_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"subscribe", subscribe<Space::channel>, -2, pubsub | noscript | loading | stale |
     allow_subscribed | channel_list | per_connection, no_keys,
     Group::pubsub, "2.0.0", ReplyShape::push, "channel [channel ...]",
     "Subscribes to channels", "O(N) for the given names"},
    {"unsubscribe", unsubscribe<Space::channel>, -1, pubsub | noscript | loading | stale |
     allow_subscribed | per_connection, no_keys,
     Group::pubsub, "2.0.0", ReplyShape::push, "[channel [channel ...]]",
     "Unsubscribes from channels, or from all", "O(N) for the given names"},
    {"psubscribe", psubscribe, -2, pubsub | noscript | loading | stale | allow_subscribed |
     pattern_list | per_connection, no_keys,
     Group::pubsub, "2.0.0", ReplyShape::push, "pattern [pattern ...]",
     "Subscribes to the channels that match patterns", "O(N) for the given names"},
    {"punsubscribe", punsubscribe, -1, pubsub | noscript | loading | stale | allow_subscribed |
     per_connection, no_keys,
     Group::pubsub, "2.0.0", ReplyShape::push, "[pattern [pattern ...]]",
     "Unsubscribes from patterns, or from all", "O(N) for the given names"},
    {"publish", publish<Space::channel>, 3, pubsub | loading | stale | fast | repeatable |
     may_replicate | one_channel, no_keys,
     Group::pubsub, "2.0.0", ReplyShape::integer, "channel message",
     "Sends a message to the subscribers of a channel",
     "O(N + P) for the subscribers and all patterns",
     "Reaches the subscribers of all connected nodes, and returns their number."},
    {"ssubscribe", subscribe<Space::shard>, -2, pubsub | noscript | loading | stale |
     allow_subscribed | channel_list | per_connection, key_range(1, -1, 1, "not_key"),
     Group::pubsub, "7.0.0", ReplyShape::push, "shardchannel [shardchannel ...]",
     "Subscribes to shard channels, whose messages stay within their shard",
     "O(N) for the given names"},
    {"sunsubscribe", unsubscribe<Space::shard>, -1, pubsub | noscript | loading | stale |
     allow_subscribed | per_connection, key_range(1, -1, 1, "not_key"),
     Group::pubsub, "7.0.0", ReplyShape::push, "[shardchannel [shardchannel ...]]",
     "Unsubscribes from shard channels, or from all", "O(N) for the given names"},
    {"spublish", publish<Space::shard>, 3, pubsub | loading | stale | fast | repeatable |
     may_replicate | one_channel, one_key("not_key"),
     Group::pubsub, "7.0.0", ReplyShape::integer, "shardchannel message",
     "Sends a message to the subscribers of a shard channel", "O(N) for the subscribers",
     "Reaches the subscribers of all connected nodes, and returns their number."},
    {"pubsub", nullptr, -2, no_flags, no_keys,
     Group::pubsub, "2.8.0", ReplyShape::mixed, "subcommand ...",
     "Information about channels and subscribers", "that of the subcommand"},
    {"pubsub|channels", channels<Space::channel>, -2, pubsub | loading | stale, no_keys,
     Group::pubsub, "2.8.0", ReplyShape::set, "[pattern]",
     "The channels with subscribers", "O(N) for all channels"},
    {"pubsub|help", container_help, 2, loading | stale, no_keys,
     Group::pubsub, "6.2.0", ReplyShape::array, "",
     "Help on PUBSUB", "O(1)"},
    {"pubsub|numpat", numpat, 2, pubsub | loading | stale, no_keys,
     Group::pubsub, "2.8.0", ReplyShape::integer, "",
     "The number of patterns with subscribers", "O(1)"},
    {"pubsub|numsub", numsub<Space::channel>, -2, pubsub | loading | stale, no_keys,
     Group::pubsub, "2.8.0", ReplyShape::map, "[channel [channel ...]]",
     "The number of subscribers of each of these channels", "O(N) for the given names"},
    {"pubsub|shardchannels", channels<Space::shard>, -2, pubsub | loading | stale, no_keys,
     Group::pubsub, "7.0.0", ReplyShape::set, "[pattern]",
     "The shard channels with subscribers", "O(N) for all channels"},
    {"pubsub|shardnumsub", numsub<Space::shard>, -2, pubsub | loading | stale, no_keys,
     Group::pubsub, "7.0.0", ReplyShape::map, "[shardchannel [shardchannel ...]]",
     "The number of subscribers of each of these shard channels", "O(N) for the given names"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
