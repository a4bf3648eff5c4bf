#include "server/resp/events/pubsub.h"

#include <array>
#include <utility>

#include "server/resp/protocol/reply_writer.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

std::string message_bytes(Protocol protocol, const std::vector<std::string_view>& parts) {
  std::string bytes;
  ReplyWriter writer(bytes);
  writer.set_protocol(protocol);
  writer.push(parts.size());
  for (const std::string_view part : parts) {
    writer.bulk(part);
  }
  return bytes;
}

}  // namespace

bool PubSub::subscribe(Session& session, Space space, std::string_view channel) {
  if (!session.subscriptions().add(space, channel)) {
    return false;
  }
  Listeners& listeners = names(space)[std::string(channel)];
  if (listeners.empty()) {
    others().listen(channel);
  }
  listeners.emplace(session.id(), &session);
  others().count(channel, space == Space::shard, listeners.size());
  return true;
}

bool PubSub::unsubscribe(Session& session, Space space, std::string_view channel) {
  const auto found = names(space).find(channel);
  if (found == names(space).end() || found->second.erase(session.id()) == 0) {
    return false;
  }
  session.subscriptions().remove(space, channel);
  others().count(channel, space == Space::shard, found->second.size());
  if (found->second.empty()) {
    names(space).erase(found);
    others().leave(channel);
  }
  return true;
}

bool PubSub::subscribe_pattern(Session& session, std::string_view pattern) {
  if (!session.subscriptions().add_pattern(pattern)) {
    return false;
  }
  const auto [at, is_new] = patterns_.try_emplace(std::string(pattern), Pattern{Glob(pattern), {}});
  at->second.listeners.emplace(session.id(), &session);
  others().listen_to_patterns(true);
  return true;
}

bool PubSub::unsubscribe_pattern(Session& session, std::string_view pattern) {
  const auto found = patterns_.find(pattern);
  if (found == patterns_.end() || found->second.listeners.erase(session.id()) == 0) {
    return false;
  }
  session.subscriptions().remove_pattern(pattern);
  if (found->second.listeners.empty()) {
    patterns_.erase(found);
    others().listen_to_patterns(!patterns_.empty());
  }
  return true;
}

void PubSub::leave(Session& session) {
  for (const Space space : {Space::channel, Space::shard}) {
    while (!session.subscriptions().channels(space).empty()) {
      unsubscribe(session, space, std::string(*session.subscriptions().channels(space).begin()));
    }
  }
  while (!session.subscriptions().patterns().empty()) {
    unsubscribe_pattern(session, std::string(*session.subscriptions().patterns().begin()));
  }
}

std::size_t PubSub::publish(Space space, std::string_view channel, std::string_view message) {
  others().publish(channel, message, space == Space::shard);
  return notify(space, channel, message);
}

std::size_t PubSub::notify(Space space, std::string_view channel, std::string_view message) {
  std::size_t receivers = 0;
  if (const auto found = names(space).find(channel); found != names(space).end()) {
    receivers +=
        pass_on(found->second, {space == Space::shard ? "smessage" : "message", channel, message});
  }
  if (space == Space::shard) {
    return receivers;
  }
  for (const auto& [text, pattern] : patterns_) {
    if (pattern.glob.matches(channel)) {
      receivers += pass_on(pattern.listeners, {"pmessage", text, channel, message});
    }
  }
  return receivers;
}

// Messages of peers have the same limits as messages of this node's clients.
void PubSub::deliver_from_peers() {
  for (const wire::Message& message : others().take_heard()) {
    if (message.channel.size() <= max_channel_bytes) {
      (void)notify(message.to_shard ? Space::shard : Space::channel, message.channel, message.text);
    }
  }
}

std::size_t PubSub::pass_on(const Listeners& listeners,
                            const std::vector<std::string_view>& parts) {
  const std::array texts{message_bytes(Protocol::resp2, parts),
                         message_bytes(Protocol::resp3, parts)};
  std::size_t receivers = 0;
  for (const auto& [id, session] : listeners) {
    const std::string& text = texts[session->protocol() == Protocol::resp2 ? 0 : 1];
    receivers += budget_.push(*session, text) ? 1 : 0;
  }
  return receivers;
}

std::vector<std::string_view> PubSub::channels(Space space) const {
  std::vector<std::string_view> all;
  all.reserve(names(space).size());
  for (const auto& [name, listeners] : names(space)) {
    all.emplace_back(name);
  }
  return all;
}

std::size_t PubSub::elsewhere(Space space, std::string_view channel) const {
  return backend_.replica().channels().listeners_elsewhere(channel, space == Space::shard);
}

std::size_t PubSub::reach(Space space, std::string_view channel) const {
  std::size_t reach = listeners(space, channel) + elsewhere(space, channel);
  for (const auto& [text, pattern] : patterns_) {
    reach +=
        space == Space::channel && pattern.glob.matches(channel) ? pattern.listeners.size() : 0;
  }
  return reach;
}

std::size_t PubSub::listeners(Space space, std::string_view channel) const {
  const auto found = names(space).find(channel);
  return found == names(space).end() ? 0 : found->second.size();
}

}  // namespace starling::resp
