#include "client/kvctl/feed/mqtt_store.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <iterator>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/os/random_id.h"
#include "crdt/origin_stream.h"
#include "wire/text/hex.h"

namespace starling::cli {
namespace {

// As the command DIGEST computes it.
std::string payload_digest(std::string_view payload) { return to_hex(roll_hash(0, payload)); }

// A braced list would copy the payload.
template <typename... Words>
RedisCommand moved_words(Words&&... words) {
  RedisCommand command;
  (command.emplace_back(std::forward<Words>(words)), ...);
  return command;
}

// The exact time counts only if the clock of its sender agrees with ours.
bool has_exact_expiry(const MessageExpiry& expiry) {
  using namespace std::chrono;
  const auto end = system_clock::now().time_since_epoch() + seconds(expiry.seconds);
  return std::abs(duration_cast<milliseconds>(end).count() - expiry.unix_ms) <= 2'000;
}

// A digest ends a little later than its message.
RedisCommand digest_update(const std::string& hash, const std::string& key,
                           const std::string& digest, std::uint32_t seconds) {
  if (digest.empty()) {
    return {"HDEL", hash, key};
  }
  if (seconds == 0) {
    return {"HSET", hash, key, digest};
  }
  return {"HSETEX", hash, "EX", std::to_string(seconds + 5ULL), "FIELDS", "1", key, digest};
}

}  // namespace

MessageStore::MessageStore(const BridgePlan& plan, BridgeStatus& status)
    : plan_(plan),
      status_(status),
      digests_key_(fmt::format("{}retained:{}", bridge_state_prefix, plan.broker.address())),
      operation_{.session = read_hex<std::uint64_t>(random_hex_id()).value_or(0)} {}

// ---------------------------------------------------------------- requests

Result<Reply> MessageStore::execute(const std::vector<Command>& commands) {
  ++operation_.sequence;
  for (;;) {
    auto reply = node_->execute(commands, {.operation = operation_, .retry_elsewhere = true});
    if (!reply && reply.error().reason == ErrorReason::already_applied) {
      reply = Reply{.repeated = true, .values = std::vector<Value>(commands.size())};
    }
    using enum ErrorCode;
    if (reply || !may_pass(reply.error()) || reply.error().code == wrong_type ||
        reply.error().code == too_large || reply.error().code == bad_request) {
      status_.node_works();
      return reply;
    }
    status_.node_failed(reply.error());
    if (reply.error().code == behind) {  // the node may have lost its disk
      node_.emplace(plan_.node);
    }
  }
}

starling::RedisReply MessageStore::run_on_state(RedisCommand command, CommandCode code) {
  const std::string key = command[1];
  return run_all_on_state({{code, plan_.db, key, std::move(command)}});
}

starling::RedisReply MessageStore::run_all_on_state(const std::vector<Command>& commands) {
  if (!has_state_ || commands.empty()) {
    return {};
  }
  const auto reply = execute(commands);
  if (!reply) {
    has_state_ = false;
    status_.note(fmt::format(
        "the bridge cannot keep its state in {}: {}. So it does not remove old subscriptions, "
        "notice a lost session or fetch retained messages again. Allow ~{}* +@hash for its user",
        commands.front().key, reply.error().message, bridge_state_prefix));
    return {};
  }
  return parse_redis_reply(reply->values.front()).value_or(starling::RedisReply());
}

// A request is atomic. It fails for one bad message, and for keys of several shards.
void MessageStore::write(std::span<Write> writes) {
  std::vector<Command> commands;
  for (Write& each : writes) {
    std::ranges::move(each.commands, std::back_inserter(commands));
  }
  const auto done = commands.empty() ? Reply() : execute(commands);
  if (done) {
    for (const Write& each : writes) {
      status_.key_works(plan_.key_prefix + each.topic);
    }
  } else if (writes.size() > 1) {
    auto next = commands.begin();
    for (Write& each : writes) {
      std::ranges::generate(each.commands, [&] { return std::move(*next++); });
    }
    write(writes.first(writes.size() / 2));
    write(writes.subspan(writes.size() / 2));
  } else if (done.error().code == ErrorCode::refused && commands.size() > 1) {
    // The user may lack only the commands that change the TTL of an equal value.
    writes.front().commands = {std::move(commands.front())};
    write(writes);
    if (!std::exchange(skips_ttl_commands_, true)) {
      status_.note("a message with the value of its key cannot change the TTL: " +
                   done.error().message);
    }
  } else if (!may_pass(done.error())) {
    status_.node_failed(done.error());
  } else {
    writes.front().is_dropped = true;
    const std::string& topic = writes.front().topic;
    status_.key_failed(plan_.key_prefix + topic, done.error().message, false);
    status_.dropped(
        1, fmt::format("a message of {} is dropped: {}", escaped_key(topic), done.error().message));
  }
}

// ---------------------------------------------------------------- messages

void MessageStore::expect_replays(bool has_digests) {
  tracks_keys_ = true;
  keeps_all_keys_ = !has_digests;
  newer_topics_.clear();
}

void MessageStore::track_key(const InboundMessage& message) {
  constexpr std::size_t max_topics = 100'000;
  if (!tracks_keys_ || message.is_replay || message.is_for_stream) {
    return;
  }
  if (message.is_retained) {
    newer_topics_.erase(roll_hash(0, message.topic));
  } else if (newer_topics_.size() < max_topics) {
    newer_topics_.insert(roll_hash(0, message.topic));
  } else {
    keeps_all_keys_ = true;
  }
}

// A message that changes nothing writes nothing, which ends a loop through a second bridge.
std::vector<RedisCommand> MessageStore::commands_for(InboundMessage message,
                                                     const std::string& digest,
                                                     const std::string& known_digest) const {
  const std::string key = plan_.key_prefix + message.topic;
  const std::string seconds = std::to_string(message.expiry.seconds);
  const bool expires = message.expiry.seconds != 0;
  std::vector<RedisCommand> commands;
  const auto set = [&](const auto&... options) {
    commands.push_back(moved_words("SET", key, std::move(message.payload), options...));
  };
  if (message.is_for_stream) {
    commands.push_back(moved_words("XADD", key, "*", "payload", std::move(message.payload)));
    if (plan_.max_entries > 0) {
      commands[0].insert(commands[0].begin() + 2, {"MAXLEN", std::to_string(plan_.max_entries)});
    }
  } else if (message.is_replay && newer_topics_.contains(roll_hash(0, message.topic))) {
    return {};
  } else if (message.is_replay && digest == known_digest) {
    if (expires) {  // the same payload may have been published again, with a later end
      set("IFDEQ", digest, "EX", seconds);
    }
  } else if (message.is_replay && keeps_all_keys_) {
    expires ? set("NX", "EX", seconds) : set("NX");
  } else if (message.payload.empty()) {
    commands.push_back({"DEL", key});
  } else if (!expires) {
    set("IFDNE", digest);
    commands.push_back({"PERSIST", key});
  } else if (has_exact_expiry(message.expiry)) {
    const std::string end = std::to_string(message.expiry.unix_ms);
    set("IFDNE", digest, "PXAT", end);
    commands.push_back({"PEXPIREAT", key, end, "GT"});
    commands.push_back({"PEXPIREAT", key, end, "LT"});
  } else {
    set("EX", seconds);
  }
  if (skips_ttl_commands_ && commands.size() > 1) {
    commands.resize(1);
  }
  return commands;
}

void MessageStore::store(std::vector<InboundMessage> messages) {
  RedisCommand lookup{"HMGET", digests_key_};
  for (const InboundMessage& message : messages) {
    if (message.is_retained && !message.is_for_stream) {
      lookup.push_back(plan_.key_prefix + message.topic);
    }
  }
  std::map<std::string, std::string> stored;  // digests by key; empty: no retained message
  if (lookup.size() > 2) {
    const auto found = run_on_state(lookup, CommandCode::redis_read).list();
    for (std::size_t i = 0; i < found.size(); ++i) {
      stored[lookup[i + 2]] = found[i].text().value_or("");
    }
  }
  std::map<std::string, std::string> latest = stored;
  std::map<std::string, std::uint32_t> expiries;
  std::vector<Write> writes;
  for (InboundMessage& message : messages) {
    const std::string key = plan_.key_prefix + message.topic;
    const std::string digest =
        message.payload.empty() || message.is_for_stream ? "" : payload_digest(message.payload);
    std::string known;
    if (message.is_retained && !message.is_for_stream) {
      known = std::exchange(latest[key], digest);
      expiries[key] = message.expiry.seconds;
    }
    track_key(message);
    Write& added = writes.emplace_back(message.topic);
    for (RedisCommand& words : commands_for(std::move(message), digest, known)) {
      added.commands.push_back({CommandCode::redis, plan_.db, key, std::move(words)});
    }
  }
  write(writes);
  for (const Write& each : writes) {
    if (each.is_dropped) {  // the next replay tries again
      latest.erase(plan_.key_prefix + each.topic);
    }
  }

  std::vector<Command> updates;
  for (const auto& [key, digest] : latest) {
    const std::uint32_t seconds = expiries[key];
    if (digest != stored[key] || seconds != 0) {
      updates.push_back({CommandCode::redis, plan_.db, digests_key_,
                         digest_update(digests_key_, key, digest, seconds)});
    }
  }
  run_all_on_state(updates);
}

}  // namespace starling::cli
