// From the node to the broker: keys as retained messages.
#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/feed/mqtt/mqtt_bridge.h"
#include "client/kvctl/feed/mqtt/mqtt_loops.h"
#include "client/kvctl/feed/mqtt/mqtt_session.h"
#include "client/kvctl/os/random_id.h"
#include "common/text/hex.h"
#include "common/text/percent.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

RedisCommand payload_read(const std::string& key, std::string_view type) {
  return type == "string"      ? RedisCommand{"GET", key}
         : type == "hash"      ? RedisCommand{"HGETALL", key}
         : type == "set"       ? RedisCommand{"SMEMBERS", key}
         : type == "list"      ? RedisCommand{"LRANGE", key, "0", "-1"}
         : type == "zset"      ? RedisCommand{"ZRANGE", key, "0", "-1", "WITHSCORES"}
         : type == "ReJSON-RL" ? RedisCommand{"JSON.GET", key}
                               : RedisCommand{"TYPE", key};
}

// Empty for a key that is gone, or whose type has no payload. The pairs of an object are sorted.
std::string payload_of_reply(std::string_view read, const starling::RedisReply& reply) {
  const auto* words = std::get_if<std::vector<starling::RedisReply>>(&reply.value);
  if (words == nullptr || words->empty()) {
    return read == "TYPE" ? "" : reply.text().value_or("");
  }
  const auto quoted = [&](std::size_t i) {
    return json_line(nlohmann::json((*words)[i].text().value_or("")));
  };
  const bool has_pairs = read == "HGETALL" || read == "ZRANGE";
  std::vector<std::size_t> order;
  for (std::size_t i = has_pairs ? 1 : 0; i < words->size(); i += has_pairs ? 2 : 1) {
    order.push_back(i);
  }
  if (has_pairs) {
    std::ranges::sort(order, {}, [&](std::size_t i) {
      const auto* name = std::get_if<std::string>(&(*words)[i - 1].value);
      return name == nullptr ? std::string_view() : std::string_view(*name);
    });
  }
  std::string json = has_pairs ? "{" : "[";
  for (std::size_t i = 0; i < order.size() && json.size() <= max_payload_bytes; ++i) {
    json += (i == 0 ? "" : ",") + (has_pairs ? quoted(order[i] - 1) + ":" : "") + quoted(order[i]);
  }
  return std::move(json) + (has_pairs ? "}" : "]");
}

// The TTL comes from the node, so the clocks need not agree.
MessageExpiry message_expiry_of(std::int64_t ttl_ms, std::int64_t unix_ms) {
  const std::int64_t seconds = (std::max<std::int64_t>(ttl_ms, 1) + 999) / 1000;
  return ttl_ms < 0 || seconds > INT32_MAX
             ? MessageExpiry()
             : MessageExpiry{static_cast<std::uint32_t>(seconds), unix_ms};
}

// Reads no state: each connection publishes all keys. The retained messages that the broker has
// name the keys that may be gone since. It holds one page of the feed and one whole key at a time.
class ChangePublisher {
 public:
  ChangePublisher(const BridgePlan& plan, BridgeStatus& status) : plan_(plan), status_(status) {}

  [[nodiscard]] BrokerError run(const std::string& client_id) {
    BrokerResult state = broker_.connect(plan_.broker, {client_id});
    if (state) {
      status_.connected();
    }
    while (state) {
      const auto asked_at = Clock::now();
      auto done = has_work() ? Result<void>() : take_changes();
      done = done ? record_publisher() : done;
      done = done ? check_listed_keys() : done;
      done = done ? publish_strings() : done;
      done = done ? publish_unread_keys() : done;
      done ? status_.node_works() : status_.node_failed(done.error());
      if (!done && (done.error().code == ErrorCode::behind ||
                    done.error().reason == ErrorReason::foreign_cursor)) {
        watch_ = new_watch();  // the node may have lost its disk
        strings_.clear();
        unread_.clear();
      }
      state = flush();
      state = state ? remove_stale_messages() : state;
      if (state) {
        report(done.has_value(), asked_at);
      }
    }
    return state.error();
  }

 private:
  using Clock = std::chrono::steady_clock;

  struct RetainedList {
    std::string end_topic{};  // a complete list has its message twice; empty: none
    std::size_t end_copies = 0;
    std::size_t messages = 0;
  };

  [[nodiscard]] Watch new_watch() const {
    return Client(plan_.node).watch({.prefix = plan_.published_prefix, .db = plan_.db});
  }

  [[nodiscard]] bool has_work() const { return !strings_.empty() || !unread_.empty(); }

  void report(bool is_done, Clock::time_point asked_at) {
    status_.note_traffic(broker_);
    status_.report().set_backlog(strings_.size() + unread_.size());
    if (is_done && !has_work()) {
      status_.report().set_unread(
          {.prefix = plan_.published_prefix, .db = plan_.db, .cursor = watch_.cursor()});
      if (watch_.is_caught_up()) {
        status_.report().note_caught_up(asked_at);
      }
    }
  }

  // ---------------------------------------------------------------- topics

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

  [[nodiscard]] std::string key_of(std::string_view topic) const {
    return plan_.published_prefix + percent_decode(topic.substr(plan_.topic_prefix.size())).bytes;
  }

  void note_retained(const Broker::Received& message) {
    if (message.is_retained && message.topic.starts_with(plan_.topic_prefix)) {
      ++list_.messages;
      list_.end_copies += message.topic == list_.end_topic ? 1 : 0;
      if (std::string key = key_of(message.topic); topic_of(key) == message.topic) {
        listed_.insert(std::move(key));
      }
    }
  }

  // Notes the keys of retained messages. Nothing is published meanwhile, because a long list makes
  // Mosquitto drop acknowledgements.
  [[nodiscard]] BrokerResult list_retained(const std::string& end_topic) {
    constexpr std::size_t keys_per_check = 1000;
    const std::string filter = plan_.topic_prefix + "#";
    list_ = {.end_topic = end_topic};
    broker_.subscribe(
        {.filter = filter, .retained = Broker::Retained::always, .qos = 0, .end_topic = end_topic});
    if (!end_topic.empty()) {
      broker_.unsubscribe(end_topic);
    }
    broker_.unsubscribe(filter);
    for (bool has_node = true; broker_.awaits_answer();) {
      TRY(broker_.send());
      TRY(broker_.receive(200ms));
      has_node = has_node && (listed_.size() < keys_per_check || check_listed_keys().has_value());
    }
    return {};
  }

  // A broker may cut a long list, so it is asked until it names no key that is gone. One list of
  // each connection is checked with a message that has just been published.
  [[nodiscard]] BrokerResult remove_stale_messages() {
    const std::string end_topic = has_checked_list_ ? "" : lasting_topic_;
    if (lists_retained_ || !end_topic.empty() || (has_removed_ && strings_.empty())) {
      lists_retained_ = has_removed_ = false;
      TRY(list_retained(end_topic));
    }
    has_checked_list_ = has_checked_list_ || !end_topic.empty();
    if (!end_topic.empty() && list_.end_copies < 2) {
      // Mosquitto accepts a subscription without the permission to read, and then sends nothing.
      status_.note(fmt::format(
          "the broker does not list all retained messages, so keys that were deleted while the "
          "bridge was away may stay retained. {}",
          list_.messages == 0 ? fmt::format("Let it read {}#", plan_.topic_prefix)
                              : "Raise max_queued_messages above their number"));
    }
    return {};
  }

  // ---------------------------------------------------------------- the node

  [[nodiscard]] Result<void> take_changes() {
    auto changes = TRY(watch_.next(listed_.empty() ? 200ms : 0ms));
    while (!field_ends_.empty() && field_ends_.begin()->first <= Clock::now()) {
      const std::string key = field_ends_.begin()->second;
      forget_field_end(key);
      unread_[key] = "hash";
    }
    for (KeyChange& change : changes) {
      using enum KeyChange::Kind;
      const std::string key = change.key;
      if (change.kind == reset) {
        lists_retained_ = needs_record_ = true;
        status_.forget_failing_keys();
      } else if (change.kind != synced && !key.starts_with(bridge_state_prefix)) {
        forget_field_end(key);
        unread_.erase(key);
        strings_.erase(key);
        if (change.kind == set || change.kind == del) {
          strings_[key] = std::move(change);
        } else {
          unread_[key] = std::move(change.type);
        }
      }
    }
    return {};
  }

  // A user that may only read goes on without the record.
  [[nodiscard]] Result<void> record_publisher() {
    if (needs_record_) {
      TRY(watch_.run({publisher_record(name_, plan_, status_)}));
      needs_record_ = false;
    }
    return {};
  }

  [[nodiscard]] Result<void> check_listed_keys() {
    std::vector<RedisCommand> reads;
    for (const std::string& key : listed_) {
      reads.push_back({"EXISTS", key});
    }
    const auto replies = watch_.run(reads);
    for (std::size_t i = 0; replies && i < reads.size(); ++i) {
      if (!(*replies)[i]) {
        return std::unexpected((*replies)[i].error());
      }
      if ((*replies)[i]->number() == 0) {
        strings_[reads[i][1]] = {.kind = KeyChange::Kind::del};
        has_removed_ = true;
      }
      listed_.erase(reads[i][1]);
    }
    return replies ? Result<void>() : std::unexpected(replies.error());
  }

  [[nodiscard]] Result<void> publish_strings() {
    std::vector<RedisCommand> reads;
    for (const auto& [key, change] : strings_) {
      if (change.expires_at_ms) {
        reads.push_back({"PTTL", key});
      }
    }
    const auto ttls = TRY(watch_.run(std::move(reads)));
    auto next = ttls.begin();
    for (const auto& [key, change] : std::exchange(strings_, {})) {
      const std::int64_t ttl_ms = change.expires_at_ms ? number_or_none(*next++) : -1;
      publish(key, ttl_ms == -2 ? std::string_view() : change.value,
              message_expiry_of(ttl_ms, change.expires_at_ms.value_or(0)));
    }
    return {};
  }

  // Ends early when the broker has much to answer, which also keeps its connection alive.
  [[nodiscard]] Result<void> publish_unread_keys() {
    constexpr std::size_t max_queued_bytes = 1U << 20U;
    for (const auto until = Clock::now() + 1s;
         !unread_.empty() && queued_bytes_ < max_queued_bytes && Clock::now() < until;) {
      const auto& [key, type] = *unread_.begin();
      TRY(publish_unread_key(key, type));
      unread_.erase(unread_.begin());
    }
    return {};
  }

  [[nodiscard]] Result<void> publish_unread_key(const std::string& key, const std::string& type) {
    const RedisCommand read = payload_read(key, type);
    // In this order, a key that expires in between has no payload.
    auto replies = watch_.run({{"PTTL", key}, {"PEXPIRETIME", key}, read});
    const Error* error = !replies           ? &replies.error()
                         : !replies->back() ? &replies->back().error()
                                            : nullptr;
    if (error != nullptr && error->code == ErrorCode::wrong_type) {  // the feed tells a new type
      return {};
    }
    if (error != nullptr &&
        (error->code == ErrorCode::too_large ||
         (error->code == ErrorCode::bad_request && error->reason == ErrorReason::none))) {
      reject(key, error->message);
      return {};
    }
    if (error != nullptr) {
      return std::unexpected(*error);
    }
    const std::string payload = payload_of_reply(read[0], *replies->back());
    if (type == "hash") {
      TRY(note_field_end(key, std::move(*replies->back())));
    }
    const std::int64_t ttl_ms = number_or_none((*replies)[0]);
    const std::int64_t unix_ms = number_or_none((*replies)[1]);
    replies->clear();
    publish(key, payload, message_expiry_of(ttl_ms, unix_ms));
    return {};
  }

  // -1, as for a key without a TTL, if the user lacks the permission for the command.
  [[nodiscard]] std::int64_t number_or_none(const Result<starling::RedisReply>& reply) {
    if (!reply && !std::exchange(has_warned_of_ttls_, true)) {
      status_.note("retained messages do not expire with their keys: " + reply.error().message);
    }
    return reply ? reply->number().value_or(-1) : -1;
  }

  // While a member is down, the feed names an expired field late. So the hash is read again then.
  [[nodiscard]] Result<void> note_field_end(const std::string& key, starling::RedisReply pairs) {
    constexpr std::size_t max_hashes = 100'000;
    constexpr std::size_t fields_per_read = 10'000;
    const auto* words = std::get_if<std::vector<starling::RedisReply>>(&pairs.value);
    const std::size_t fields = words == nullptr ? 0 : words->size() / 2;
    std::int64_t first_ms = std::chrono::milliseconds(std::chrono::years(1)).count();
    bool has_end = false;
    for (std::size_t begin = 0; begin < fields; begin += fields_per_read) {
      const std::size_t count = std::min(fields_per_read, fields - begin);
      RedisCommand read{"HPTTL", key, "FIELDS", std::to_string(count)};
      for (std::size_t i = begin; i < begin + count; ++i) {
        read.push_back((*words)[2 * i].text().value_or(""));
      }
      const auto ttls = TRY(watch_.run({std::move(read)}));
      for (const auto& ttl : ttls.front().value_or(starling::RedisReply()).list()) {
        if (const std::int64_t ms = ttl.number().value_or(-1); ms != -1) {
          first_ms = std::min(first_ms, ms);
          has_end = true;
        }
      }
    }
    forget_field_end(key);
    if (has_end && field_ends_.size() < max_hashes) {
      field_end_of_[key] =
          field_ends_.emplace(Clock::now() + std::chrono::milliseconds(first_ms + 1), key);
    }
    return {};
  }

  void forget_field_end(const std::string& key) {
    if (const auto end = field_end_of_.extract(key)) {
      field_ends_.erase(end.mapped());
    }
  }

  // ---------------------------------------------------------------- the broker

  void publish(const std::string& key, std::string_view payload, MessageExpiry expiry) {
    status_.key_works(key);
    queued_bytes_ += payload.size();
    const std::string topic = topic_of(key);
    broker_.publish_retained(topic, payload, payload.empty() ? MessageExpiry() : expiry, name_);
    if (!payload.empty() && (expiry.seconds == 0 || expiry.seconds > 10)) {
      lasting_topic_ = topic;
    } else if (topic == lasting_topic_) {
      lasting_topic_.clear();
    }
  }

  // An older value must not stay retained.
  void reject(const std::string& key, const std::string& reason) {
    broker_.publish_retained(topic_of(key), {}, {}, name_);
    lasting_topic_.clear();
    status_.key_failed(key, reason, true);
    status_.note(fmt::format("{} is not published: {}", escaped_key(topic_of(key)), reason));
  }

  [[nodiscard]] BrokerResult flush() {
    queued_bytes_ = 0;
    BrokerResult state = broker_.drain();
    if (const auto dropped = broker_.take_dropped(); !dropped.empty()) {
      for (const auto& [topic, reason] : dropped) {
        reject(key_of(topic), reason);
      }
      state = broker_.drain();
      std::ignore = broker_.take_dropped();  // a topic that cannot be published was never retained
    }
    return state;
  }

  using FieldEnds = std::multimap<Clock::time_point, std::string>;

  const BridgePlan& plan_;
  BridgeStatus& status_;
  const std::string name_ =
      derived_client_id(plan_, fmt::format("out {} {} {}", plan_.published_prefix,
                                           plan_.topic_prefix, plan_.broker.address()));
  Watch watch_ = new_watch();
  Broker broker_{[this](const Broker::Received& message) { note_retained(message); }};
  bool lists_retained_ = false;
  bool needs_record_ = false;
  bool has_checked_list_ = false;
  std::string lasting_topic_;  // the latest one whose message stays retained for a while
  RetainedList list_;
  bool has_removed_ = false;  // a message of the last list
  bool has_warned_of_ttls_ = false;
  std::size_t queued_bytes_ = 0;
  std::set<std::string> listed_;               // keys that may be gone
  std::map<std::string, KeyChange> strings_;   // `set` and `del`, by key
  std::map<std::string, std::string> unread_;  // the types of other changed keys
  FieldEnds field_ends_;                       // the first one of each hash
  std::map<std::string, FieldEnds::iterator> field_end_of_;
};

}  // namespace

void publish_changes(const Globals& globals, const BridgePlan& plan) {
  const bool has_id = !plan.client_id.empty();
  BridgeStatus status(globals, plan);
  status.begin_report("out", has_id ? plan.client_id : plan.topic_prefix);
  // This direction has no session that a later run must find.
  const std::string client_id =
      (has_id ? plan.client_id : derived_client_id(plan, random_hex_id())) + "-out";
  for (;;) {
    status.broker_failed(ChangePublisher(plan, status).run(client_id));
  }
}

}  // namespace starling::cli
