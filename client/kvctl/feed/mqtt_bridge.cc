#include "client/kvctl/feed/mqtt_bridge.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/feed/service.h"
#include "client/kvctl/os/random_id.h"
#include "wire/text/hex.h"
#include "wire/text/percent.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

// Both return after a pause, if another attempt may work.
void node_failed(const Globals& globals, Outage& outage, const Error& error) {
  if (!may_pass(error)) {
    exit_with(globals, describe(error, "mqtt", fmt::format("{}", fmt::join(globals.nodes, ", "))));
  }
  outage.failed(error.message);
}

void broker_failed(const Globals& globals, Outage& outage, const BrokerSettings& broker,
                   const BrokerError& error) {
  if (error.is_refusal) {
    exit_with(
        globals,
        {.exit = exit_refused,
         .code = "refused",
         .what = "mqtt: " + error.message,
         .where = fmt::format("{}:{}", broker.host, broker.port),
         .cause = {},
         .advice = "check the settings of the broker, and --broker-user with its permissions"});
  }
  outage.failed(error.message);
}

// ---------------------------------------------------------------- from the broker

class MessageStore {
 public:
  MessageStore(const Globals& globals, const BridgePlan& plan) : globals_(globals), plan_(plan) {}

  // Returns when the message is stored, or can never be.
  void store(const Broker::Received& message) {
    const RedisCommand words = command_for(message);
    const CallOptions once{.operation = OperationId{session_, ++sequence_},
                           .retry_elsewhere = true};
    while (!words.empty()) {
      const auto done = node_->execute({{CommandCode::redis, globals_.db, {}, words}}, once);
      if (done) {
        break;
      }
      const ErrorCode code = done.error().code;
      if (code == ErrorCode::wrong_type || code == ErrorCode::too_large ||
          code == ErrorCode::bad_request) {
        print_note(globals_, "mqtt",
                   fmt::format("a message of {} is dropped: {}", escaped_key(message.topic),
                               done.error().message));
        break;
      }
      node_failed(globals_, outage_, done.error());
      if (code == ErrorCode::behind) {  // the node may have lost its disk
        node_.emplace(plan_.node);
      }
    }
    outage_.ended();
  }

 private:
  // IFNE ends a loop through a second bridge.
  [[nodiscard]] RedisCommand command_for(const Broker::Received& message) const {
    const auto matches = [&](const std::string& filter) {
      return topic_matches(filter, message.topic);
    };
    const std::string key = plan_.key_prefix + message.topic;
    const std::string payload(message.payload);
    if (!plan_.topic_prefix.empty() && message.topic.starts_with(plan_.topic_prefix)) {
      return {};
    }
    if (std::ranges::any_of(plan_.stream_filters, matches)) {
      RedisCommand add{"XADD", key, "*", "payload", payload};
      if (plan_.max_entries > 0) {
        add.insert(add.begin() + 2, {"MAXLEN", std::to_string(plan_.max_entries)});
      }
      return message.is_retained ? RedisCommand() : add;
    }
    if (std::ranges::none_of(plan_.key_filters, matches)) {
      return {};  // the session has the subscription of an earlier run
    }
    return payload.empty() ? RedisCommand{"DEL", key}
                           : RedisCommand{"SET", key, payload, "IFNE", payload};
  }

  const Globals& globals_;
  const BridgePlan& plan_;
  std::optional<Client> node_{plan_.node};
  Outage outage_{globals_, "mqtt"};
  std::uint64_t session_ = read_hex<std::uint64_t>(random_hex_id()).value_or(0);
  std::uint64_t sequence_ = 0;
};

// ---------------------------------------------------------------- to the broker

// Keeps no state: each connection publishes all keys. The retained messages that the broker has
// name the keys that may be gone since.
class ChangePublisher {
 public:
  ChangePublisher(const Globals& globals, const BridgePlan& plan)
      : globals_(globals), plan_(plan) {}

  [[nodiscard]] BrokerError run(const BrokerSettings& settings, Outage& of_broker) {
    BrokerResult state = broker_.connect(settings, Broker::SessionKind::clean);
    while (state) {
      of_broker.ended();
      auto done = take_changes();
      done = done ? read_keys() : done;
      done ? outage_.ended() : node_failed(globals_, outage_, done.error());
      if (!done && (done.error().code == ErrorCode::behind ||
                    done.error().reason == ErrorReason::foreign_cursor)) {
        watch_ = new_watch();  // the node may have lost its disk
      }
      state = publish();
    }
    return state.error();
  }

 private:
  [[nodiscard]] Watch new_watch() const {
    return Client(plan_.node).watch({.prefix = plan_.published_prefix, .db = globals_.db});
  }

  // A topic cannot have wildcards or control characters.
  [[nodiscard]] std::string topic_of(std::string_view key) const {
    std::string topic = plan_.topic_prefix;
    for (const char byte : key.substr(plan_.published_prefix.size())) {
      const auto code = static_cast<std::uint8_t>(byte);
      const bool is_plain = code >= ' ' && code <= '~' && !std::string_view("#+%").contains(byte);
      topic += is_plain ? std::string{byte} : "%" + to_hex(code);
    }
    return topic;
  }

  void note_retained(const Broker::Received& message) {
    if (message.is_retained && message.topic.starts_with(plan_.topic_prefix)) {
      const std::string key = plan_.published_prefix +
                              percent_decode(message.topic.substr(plan_.topic_prefix.size())).bytes;
      if (topic_of(key) == message.topic) {
        retained_.insert(key);
      }
    }
  }

  [[nodiscard]] Result<void> take_changes() {
    auto changes = watch_.next(retained_.empty() && unread_.empty() ? 200ms : 0ms);
    if (!changes) {
      return std::unexpected(changes.error());
    }
    for (KeyChange& change : *changes) {
      using enum KeyChange::Kind;
      if (change.kind == reset || change.kind == synced) {
        lists_retained_ = lists_retained_ || change.kind == reset;
      } else if (change.kind == set || change.kind == del) {
        unread_.erase(change.key);
        payloads_[change.key] = std::move(change.value);
      } else {
        unread_[change.key] = std::move(change.type);
      }
    }
    return {};
  }

  [[nodiscard]] Result<void> read_keys() {
    std::vector<RedisCommand> reads;
    for (const std::string& key : retained_) {
      reads.push_back({"EXISTS", key});
    }
    for (const auto& [key, type] : unread_) {
      reads.push_back(type == "hash"        ? RedisCommand{"HGETALL", key}
                      : type == "set"       ? RedisCommand{"SMEMBERS", key}
                      : type == "list"      ? RedisCommand{"LRANGE", key, "0", "-1"}
                      : type == "zset"      ? RedisCommand{"ZRANGE", key, "0", "-1", "WITHSCORES"}
                      : type == "ReJSON-RL" ? RedisCommand{"JSON.GET", key}
                                            : RedisCommand{"TYPE", key});
    }
    auto replies = watch_.run(reads);
    if (!replies) {
      return std::unexpected(replies.error());
    }
    for (std::size_t i = 0; i < reads.size(); ++i) {
      const auto& reply = (*replies)[i];
      if (!reply && reply.error().code != ErrorCode::wrong_type) {  // the feed tells a new type
        return std::unexpected(reply.error());
      }
      if (reply && reply->number().value_or(0) == 0) {
        payloads_[reads[i][1]] = payload_of(reads[i][0], *reply);
        has_removed_ = has_removed_ || reads[i][0] == "EXISTS";
      }
    }
    retained_.clear();
    unread_.clear();
    return {};
  }

  // Empty for a key that is gone, or whose type has no payload.
  [[nodiscard]] static std::string payload_of(std::string_view read,
                                              const starling::RedisReply& reply) {
    if (read == "JSON.GET") {
      return reply.text().value_or("");
    }
    const auto words = convert_reply<std::vector<std::string>>(reply).value_or(RedisCommand());
    nlohmann::ordered_json json = words;
    if (read == "HGETALL" || read == "ZRANGE") {
      std::map<std::string, std::string> pairs;
      for (std::size_t i = 0; i + 1 < words.size(); i += 2) {
        pairs[words[i]] = words[i + 1];
      }
      json = pairs;
    }
    return words.empty() ? "" : json_line(json);
  }

  [[nodiscard]] BrokerResult publish() {
    BrokerResult state;
    // A broker may cut a long list, so it is asked until it names no key that is gone.
    const bool lists_again = payloads_.empty() && std::exchange(has_removed_, false);
    if (std::exchange(lists_retained_, false) || lists_again) {
      state = broker_.subscribe(plan_.topic_prefix + "#", Broker::Retained::always);
    }
    for (const auto& [key, payload] : std::exchange(payloads_, {})) {
      state = state ? broker_.publish_retained(topic_of(key), payload) : state;
    }
    state = state ? broker_.drain() : state;
    for (const auto& [topic, reason] : broker_.take_dropped()) {
      print_note(globals_, "mqtt",
                 fmt::format("{} is not published: {}", escaped_key(topic), reason));
    }
    return state;
  }

  const Globals& globals_;
  const BridgePlan& plan_;
  Watch watch_ = new_watch();
  Outage outage_{globals_, "mqtt"};
  Broker broker_{[this](const Broker::Received& message) { note_retained(message); }};
  bool lists_retained_ = false;
  bool has_removed_ = false;                     // a message of the last list
  std::set<std::string> retained_;               // keys that may be gone
  std::map<std::string, std::string> unread_;    // the types of changed keys
  std::map<std::string, std::string> payloads_;  // by key
};

}  // namespace

void store_messages(const Globals& globals, const BridgePlan& plan) {
  BrokerSettings settings = plan.broker;
  settings.client_id += "-in";
  MessageStore store(globals, plan);
  for (Outage outage(globals, "mqtt");;) {
    Broker broker([&](const Broker::Received& message) { store.store(message); });
    BrokerResult state = broker.connect(settings, Broker::SessionKind::persistent);
    for (const std::string& filter : plan.key_filters) {
      state = state ? broker.subscribe(filter, Broker::Retained::if_new) : state;
    }
    for (const std::string& filter : plan.stream_filters) {
      state = state ? broker.subscribe(filter, Broker::Retained::never) : state;
    }
    state = state ? broker.drain() : state;
    if (state) {
      print_note(globals, "mqtt", "subscribed");
      outage.ended();
    }
    while (state) {
      state = broker.step(1s);
    }
    broker_failed(globals, outage, settings, state.error());
  }
}

void publish_changes(const Globals& globals, const BridgePlan& plan) {
  BrokerSettings settings = plan.broker;
  settings.client_id += "-out";
  for (Outage outage(globals, "mqtt");;) {
    const BrokerError error = ChangePublisher(globals, plan).run(settings, outage);
    broker_failed(globals, outage, settings, error);
  }
}

}  // namespace starling::cli
