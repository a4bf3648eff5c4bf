#include "client/kvctl/feed/mqtt/mqtt_store.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/os/random_id.h"
#include "common/text/hex.h"
#include "crdt/origin_stream.h"

namespace starling::cli {
namespace {

// A SET with IFDNE and this digest always writes, but fails for a key of another type.
constexpr const char* unused_digest = "0000000000000000";
// The value of the completion field while the broker may have older messages than the digests.
constexpr const char* broker_rollback_mark = "rollback";
// A digest ends this much later than its message.
constexpr std::int64_t digest_margin_s = 5;
// Each hop rounds an expiry interval to seconds. Intervals that differ by less count as equal.
constexpr std::int64_t interval_tolerance_s = 3;

std::string completion_field_of(const std::string& client_id) {
  return std::string(bridge_state_prefix) + client_id;  // no message has such a key
}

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

RedisCommand digest_update(const std::string& hash, const std::string& key,
                           const std::string& digest, std::int64_t ttl_s) {
  if (digest.empty()) {
    return {"HDEL", hash, key};
  }
  if (ttl_s < 0) {
    return {"HSET", hash, key, digest};
  }
  return {"HSETEX", hash, "EX", std::to_string(ttl_s), "FIELDS", "1", key, digest};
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
      leave_session();
    }
  }
}

void MessageStore::leave_session() {
  if (!former_session_) {
    former_session_.emplace(plan_.node);
  }
  std::ignore = former_session_->join_token(node_->token());
  node_.emplace(plan_.node);
}

// Takes the former session back once a node has its writes. Only deletes and messages of bridges
// depend on them.
void MessageStore::try_former_session(const std::vector<InboundMessage>& messages) {
  using namespace std::chrono_literals;
  const auto dependent = std::ranges::find_if(messages, [](const InboundMessage& message) {
    return !message.is_for_stream && (message.payload.empty() || !message.publisher.empty());
  });
  const auto now = std::chrono::steady_clock::now();
  if (!former_session_ || dependent == messages.end() || now < next_session_try_) {
    return;
  }
  next_session_try_ = now + 2s;
  const std::string key = plan_.key_prefix + dependent->topic;
  const auto reply = former_session_->execute(
      {{CommandCode::redis_read, plan_.db, key, {"EXISTS", key}}}, {.deadline = 200ms});
  if (reply || reply.error().code == ErrorCode::refused) {
    std::ignore = node_->join_token(former_session_->token());
    former_session_.reset();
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

void MessageStore::expect_replays(const std::string& client_id) {
  tracks_keys_ = true;
  keeps_all_keys_ = lacks_digests_ = false;
  completion_field_ = completion_field_of(client_id);
  replays_expected_at_ = std::chrono::steady_clock::now();
  newer_topics_.clear();
}

void MessageStore::mark_digests_complete(const std::string& client_id) {
  run_on_state({"HSET", digests_key_, completion_field_of(client_id), "1"});
}

void MessageStore::mark_broker_rollback(const std::string& client_id) {
  run_on_state({"HSET", digests_key_, completion_field_of(client_id), broker_rollback_mark});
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

// The same payload with a later end has been published again.
bool MessageStore::is_seen(const InboundMessage& replay, const std::string& digest,
                           const KnownMessage& known) const {
  if (digest != known.digest || (replay.expiry.seconds != 0) != (known.ttl_s >= 0)) {
    return false;
  }
  const std::int64_t max_age_s =
      (std::chrono::steady_clock::now() - replays_expected_at_) / std::chrono::seconds(1);
  return known.ttl_s < 0 ||
         replay.expiry.seconds - max_age_s <= known.ttl_s - digest_margin_s + interval_tolerance_s;
}

// A message is written even if the key has its value, so that it wins against older writes that
// this node lacks. Only the message of a bridge is not, which ends a loop between clusters,
// unless the node is known to lack writes.
std::vector<RedisCommand> MessageStore::commands_for(InboundMessage message,
                                                     const std::string& digest,
                                                     bool only_adds) const {
  const std::string key = plan_.key_prefix + message.topic;
  const std::int64_t seconds = message.expiry.seconds;
  const bool skips_equal_value = !message.publisher.empty() && !former_session_;
  const std::string skipped_digest = skips_equal_value ? digest : unused_digest;
  std::vector<RedisCommand> commands;
  const auto set = [&](const auto&... options) {
    commands.push_back(moved_words("SET", key, std::move(message.payload), options...));
  };
  std::vector<RedisCommand> ttl_changes;  // for a key that has the value
  if (message.is_for_stream) {
    commands.push_back(moved_words("XADD", key, "*", "payload", std::move(message.payload)));
    if (plan_.max_entries > 0) {
      commands[0].insert(commands[0].begin() + 2, {"MAXLEN", std::to_string(plan_.max_entries)});
    }
  } else if (only_adds) {
    seconds != 0 ? set("NX", "EX", std::to_string(seconds)) : set("NX");
  } else if (message.payload.empty()) {
    set("IFDNE", unused_digest, "PXAT", "1");  // deletes a string, and needs no further permission
  } else if (seconds == 0) {
    set("IFDNE", skipped_digest);
    ttl_changes = {{"PERSIST", key}};
  } else if (has_exact_expiry(message.expiry)) {
    const std::string end = std::to_string(message.expiry.unix_ms);
    set("IFDNE", skipped_digest, "PXAT", end);
    ttl_changes = {{"PEXPIREAT", key, end, "GT"}, {"PEXPIREAT", key, end, "LT"}};
  } else {
    set("IFDNE", skipped_digest, "EX", std::to_string(seconds));
    ttl_changes = {{"EXPIRE", key, std::to_string(seconds - interval_tolerance_s), "GT"},
                   {"EXPIRE", key, std::to_string(seconds + interval_tolerance_s), "LT"}};
  }
  if (skips_equal_value && !skips_ttl_commands_) {
    std::ranges::move(ttl_changes, std::back_inserter(commands));
  }
  return commands;
}

std::map<std::string, MessageStore::KnownMessage> MessageStore::load_known_messages(
    const std::vector<InboundMessage>& messages) {
  std::vector<std::string> keys;
  for (const InboundMessage& message : messages) {
    if (message.is_retained && !message.is_for_stream) {
      keys.push_back(plan_.key_prefix + message.topic);
    }
  }
  const auto read_fields = [&](RedisCommand command) {
    command.insert(command.end(), keys.begin(), keys.end());
    return run_on_state(std::move(command), CommandCode::redis_read).list();
  };
  std::map<std::string, KnownMessage> known;
  if (keys.empty()) {
    return known;
  }
  const auto digests = read_fields({"HMGET", digests_key_, completion_field_});
  for (std::size_t i = 1; i < digests.size(); ++i) {
    known[keys[i - 1]].digest = digests[i].text().value_or("");
  }
  const auto ttls = read_fields({"HTTL", digests_key_, "FIELDS", std::to_string(keys.size())});
  for (std::size_t i = 0; i < ttls.size(); ++i) {
    known[keys[i]].ttl_s = ttls[i].number().value_or(-1);
  }
  has_broker_rollback_ = !digests.empty() && digests.front().text() == broker_rollback_mark;
  if (!digests.empty() && !digests.front().text() &&
      std::ranges::any_of(messages, &InboundMessage::is_replay) &&
      !std::exchange(lacks_digests_, true)) {
    status_.note(fmt::format(
        "{} was evicted or deleted, or the session is older. So the retained messages of this "
        "connection only add keys, and a key may keep an outdated value until its next message",
        digests_key_));
  }
  return known;
}

void MessageStore::store(std::vector<InboundMessage> messages) {
  try_former_session(messages);
  std::map<std::string, KnownMessage> stored = load_known_messages(messages);
  std::map<std::string, KnownMessage> latest;  // of the keys with a retained message in this batch
  std::vector<Write> writes;
  for (InboundMessage& message : messages) {
    const std::string key = plan_.key_prefix + message.topic;
    const std::string digest =
        message.payload.empty() || message.is_for_stream ? "" : payload_digest(message.payload);
    const KnownMessage known = latest.contains(key) ? latest[key] : stored[key];
    if (message.is_replay && is_seen(message, digest, known)) {
      continue;
    }
    if (const std::int64_t seconds = message.expiry.seconds;
        message.is_retained && !message.is_for_stream) {
      latest[key] = {digest, seconds == 0 ? -1 : seconds + digest_margin_s};
    }
    track_key(message);
    if (message.is_replay && newer_topics_.contains(roll_hash(0, message.topic))) {
      status_.dropped(
          1,
          fmt::format(
              "the retained message of {} is not stored: the topic also had a message that is not "
              "retained, and MQTT does not tell which is newer. Publish retained messages with QoS "
              "1",
              escaped_key(message.topic)));
      continue;
    }
    if (message.is_replay && has_broker_rollback_ && !known.digest.empty()) {
      status_.dropped(1, fmt::format("the retained message of {} is not stored: after the restart "
                                     "of the broker it may be older than the key",
                                     escaped_key(message.topic)));
      continue;
    }
    const bool only_adds = message.is_replay && (keeps_all_keys_ || has_broker_rollback_ ||
                                                 (lacks_digests_ && known.digest.empty()));
    Write& added = writes.emplace_back(message.topic);
    added.is_delete = message.payload.empty() && !message.is_for_stream;
    for (RedisCommand& words : commands_for(std::move(message), digest, only_adds)) {
      added.commands.push_back({CommandCode::redis, plan_.db, key, std::move(words)});
    }
  }
  write(writes);
  for (const Write& each : writes) {
    if (each.is_dropped) {  // the next replay tries again
      latest.erase(plan_.key_prefix + each.topic);
    } else if (each.is_delete && former_session_) {
      status_.dropped(
          1, fmt::format("the empty message of {} may be undone: the node lacks earlier writes of "
                         "the bridge, and cannot delete a value among them. Publish it again when "
                         "the member with those writes is back. If it is gone, restart the bridge",
                         escaped_key(each.topic)));
    }
  }

  std::vector<Command> updates;
  for (const auto& [key, message] : latest) {
    if (message.digest != stored[key].digest || message.ttl_s >= 0 || stored[key].ttl_s >= 0) {
      updates.push_back({CommandCode::redis, plan_.db, digests_key_,
                         digest_update(digests_key_, key, message.digest, message.ttl_s)});
    }
  }
  run_all_on_state(updates);
}

}  // namespace starling::cli
