#include "client/kvctl/feed/broker.h"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <mosquitto.h>
#include <mqtt_protocol.h>

namespace starling::cli {
namespace {

constexpr int at_least_once = 1;

const char* or_null(const std::string& text) { return text.empty() ? nullptr : text.c_str(); }

}  // namespace

bool is_topic_filter(const std::string& filter) {
  return !filter.empty() && mosquitto_sub_topic_check(filter.c_str()) == MOSQ_ERR_SUCCESS &&
         mosquitto_validate_utf8(filter.data(), static_cast<int>(filter.size())) ==
             MOSQ_ERR_SUCCESS;
}

bool filters_overlap(std::string_view one, std::string_view other) {
  const auto level = [](std::string_view filter) { return filter.substr(0, filter.find('/')); };
  const std::string_view a = level(one);
  const std::string_view b = level(other);
  if (a == "#" || b == "#" || (a != b && a != "+" && b != "+")) {
    return a == "#" || b == "#";
  }
  one.remove_prefix(a.size());
  other.remove_prefix(b.size());
  if (one.empty() || other.empty()) {
    return one == other || one == "/#" || other == "/#";
  }
  return filters_overlap(one.substr(1), other.substr(1));
}

bool topic_matches(const std::string& filter, const std::string& topic) {
  bool matches = false;
  mosquitto_topic_matches_sub(filter.c_str(), topic.c_str(), &matches);
  return matches;
}

Broker::Broker(Receiver receiver) : receiver_(std::move(receiver)) {
  [[maybe_unused]] static const int initialized = mosquitto_lib_init();
}

Broker::~Broker() { mosquitto_destroy(client_); }

BrokerResult Broker::checked(int code) const {
  if (error_) {
    return std::unexpected(*error_);
  }
  if (code == MOSQ_ERR_SUCCESS) {
    return {};
  }
  const std::string why =
      code == MOSQ_ERR_ERRNO ? std::generic_category().message(errno) : mosquitto_strerror(code);
  return std::unexpected(
      BrokerError{"the broker: " + why.substr(0, why.find_last_not_of('.') + 1)});
}

void Broker::answered(int reason, std::string_view request) {
  --unanswered_;
  if (reason >= MQTT_RC_UNSPECIFIED && !error_) {
    error_ = {fmt::format("the broker refuses {}: {}", request, mosquitto_reason_string(reason)),
              reason != MQTT_RC_SERVER_UNAVAILABLE && reason != MQTT_RC_SERVER_BUSY &&
                  reason != MQTT_RC_QUOTA_EXCEEDED};
  }
}

void Broker::published(int id, int reason) {
  const auto topic = topics_.extract(id);
  const bool is_dropped =
      reason == MQTT_RC_PACKET_TOO_LARGE || reason == MQTT_RC_TOPIC_NAME_INVALID;
  if (is_dropped && topic) {
    dropped_.emplace_back(topic.mapped(), mosquitto_reason_string(reason));
  }
  answered(is_dropped ? MQTT_RC_SUCCESS : reason, "a message");
}

BrokerResult Broker::connect(const BrokerSettings& settings, SessionKind kind) {
  client_ = mosquitto_new(settings.client_id.c_str(), kind == SessionKind::clean, this);
  if (client_ == nullptr) {
    return std::unexpected(BrokerError{"--client-id is not a name for MQTT", true});
  }
  mosquitto_int_option(client_, MOSQ_OPT_PROTOCOL_VERSION, MQTT_PROTOCOL_V5);
  mosquitto_int_option(client_, MOSQ_OPT_TCP_NODELAY, 1);
  // Otherwise the library would send the acknowledgement of a message before it calls us.
  mosquitto_threaded_set(client_, true);
  mosquitto_username_pw_set(client_, or_null(settings.user), or_null(settings.password));
  if (const auto& tls = settings.tls;
      tls && mosquitto_tls_set(client_, tls->authority.c_str(), nullptr, or_null(tls->certificate),
                               or_null(tls->key), nullptr) != MOSQ_ERR_SUCCESS) {
    return std::unexpected(BrokerError{"a file of --broker-tls-… cannot be read", true});
  }
  mosquitto_connect_v5_callback_set(
      client_, [](mosquitto*, void* self, int reason, int, const mosquitto_property* told) {
        auto& broker = *static_cast<Broker*>(self);
        std::uint8_t retains = 1;
        mosquitto_property_read_byte(told, MQTT_PROP_RETAIN_AVAILABLE, &retains, false);
        broker.can_retain_ = retains != 0;
        broker.answered(reason, "the connection");
      });
  mosquitto_subscribe_callback_set(client_, [](mosquitto*, void* self, int, int, const int* qos) {
    static_cast<Broker*>(self)->answered(*qos, "a subscription");
  });
  mosquitto_publish_v5_callback_set(
      client_, [](mosquitto*, void* self, int id, int reason, const mosquitto_property*) {
        static_cast<Broker*>(self)->published(id, reason);
      });
  mosquitto_message_callback_set(client_, [](mosquitto*, void* self, const mosquitto_message* got) {
    auto& broker = *static_cast<Broker*>(self);
    ++broker.received_;
    broker.receiver_(
        {got->topic,
         {static_cast<const char*>(got->payload), static_cast<std::size_t>(got->payloadlen)},
         got->retain});
  });
  mosquitto_property* properties = nullptr;
  if (kind == SessionKind::persistent) {
    mosquitto_property_add_int32(&properties, MQTT_PROP_SESSION_EXPIRY_INTERVAL, UINT32_MAX);
  }
  constexpr int keep_alive_seconds = 30;
  ++unanswered_;
  const auto begun = checked(mosquitto_connect_bind_v5(
      client_, settings.host.c_str(), settings.port, keep_alive_seconds, nullptr, properties));
  mosquitto_property_free_all(&properties);
  return begun ? drain() : begun;
}

BrokerResult Broker::subscribe(const std::string& filter, Retained retained) {
  const int handling = retained == Retained::always   ? MQTT_SUB_OPT_SEND_RETAIN_ALWAYS
                       : retained == Retained::if_new ? MQTT_SUB_OPT_SEND_RETAIN_NEW
                                                      : MQTT_SUB_OPT_SEND_RETAIN_NEVER;
  ++unanswered_;
  return checked(mosquitto_subscribe_v5(client_, nullptr, filter.c_str(),
                                        retained == Retained::always ? 0 : at_least_once,
                                        MQTT_SUB_OPT_NO_LOCAL | handling, nullptr));
}

BrokerResult Broker::publish_retained(const std::string& topic, std::string_view payload) {
  constexpr std::ptrdiff_t most_levels = 200;  // Mosquitto closes the connection beyond it
  if (!can_retain_) {
    return std::unexpected(BrokerError{"the broker keeps no retained messages", true});
  }
  int id = 0;
  const int code =
      std::ranges::count(topic, '/') >= most_levels
          ? MOSQ_ERR_INVAL
          : mosquitto_publish(client_, &id, topic.c_str(), static_cast<int>(payload.size()),
                              payload.data(), at_least_once, true);
  if (code == MOSQ_ERR_INVAL || code == MOSQ_ERR_MALFORMED_UTF8 ||
      code == MOSQ_ERR_OVERSIZE_PACKET) {
    dropped_.emplace_back(topic, code == MOSQ_ERR_OVERSIZE_PACKET
                                     ? "it is too large for the broker"
                                     : "the topic is too long or deep");
    return {};
  }
  ++unanswered_;
  topics_[id] = topic;
  return checked(code);
}

BrokerResult Broker::step(std::chrono::milliseconds timeout) {
  return checked(mosquitto_loop(client_, static_cast<int>(timeout.count()), 1));
}

BrokerResult Broker::drain() {
  constexpr int most_idle_steps = 1000;  // a busy topic must not hold up the caller
  BrokerResult state;
  bool has_message = true;
  for (int steps = 0; state && (unanswered_ > 0 || (has_message && steps++ < most_idle_steps));) {
    const std::size_t before = received_;
    state = step(std::chrono::milliseconds(unanswered_ > 0 ? 1000 : 0));
    has_message = received_ != before;
  }
  return state;
}

}  // namespace starling::cli
