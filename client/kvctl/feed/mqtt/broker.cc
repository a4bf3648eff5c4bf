#include "client/kvctl/feed/mqtt/broker.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <poll.h>
#include <sys/socket.h>
#include <system_error>

#include <fmt/format.h>
#include <mosquitto.h>
#include <mqtt_protocol.h>

#include "client/kvctl/base/input.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::seconds broker_keep_alive{30};
constexpr std::chrono::seconds answer_interval{1};
constexpr const char* barrier_filter = "starling.mqtt:barrier";
// User properties (docs/operate/mqtt.md).
constexpr const char* expiry_property = "starling-expires-at";
constexpr const char* publisher_property = "starling-from";

const char* or_null(const std::string& text) { return text.empty() ? nullptr : text.c_str(); }

// "$share/group/alerts/#" gives "alerts/#". Empty if the name of the group is malformed.
std::string_view without_share_group(std::string_view filter) {
  if (!is_shared_filter(filter)) {
    return filter;
  }
  filter.remove_prefix(filter.find('/') + 1);
  const std::size_t end = filter.find_first_of("/+#");
  return end == 0 || end == std::string_view::npos || filter[end] != '/' ? std::string_view()
                                                                         : filter.substr(end + 1);
}

bool topic_levels_overlap(std::string_view one, std::string_view other) {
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
  return topic_levels_overlap(one.substr(1), other.substr(1));
}

bool is_available(const mosquitto_property* properties, int feature) {
  std::uint8_t available = 1;
  mosquitto_property_read_byte(properties, feature, &available, false);
  return available != 0;
}

void read_message_properties(const mosquitto_property* properties, Broker::Received& message) {
  mosquitto_property_read_varint(properties, MQTT_PROP_SUBSCRIPTION_IDENTIFIER,
                                 &message.subscription, false);
  const bool has_interval =
      mosquitto_property_read_int32(properties, MQTT_PROP_MESSAGE_EXPIRY_INTERVAL,
                                    &message.expiry.seconds, false) != nullptr;
  for (bool skips_first = false; properties != nullptr; skips_first = true) {
    char* name = nullptr;
    char* value = nullptr;
    properties = mosquitto_property_read_string_pair(properties, MQTT_PROP_USER_PROPERTY, &name,
                                                     &value, skips_first);
    if (name != nullptr && value != nullptr && std::string_view(name) == expiry_property) {
      message.expiry.unix_ms = parse_count(value).value_or(0);
    } else if (name != nullptr && value != nullptr &&
               std::string_view(name) == publisher_property) {
      message.publisher = value;
    }
    std::free(name);   // NOLINT(cppcoreguidelines-no-malloc): the library has allocated it
    std::free(value);  // NOLINT(cppcoreguidelines-no-malloc)
  }
  if (has_interval || message.expiry.unix_ms != 0) {  // in its last second the interval is 0
    message.expiry.seconds = std::max(message.expiry.seconds, 1U);
  }
}

}  // namespace

bool is_topic_filter(const std::string& filter) {
  return !without_share_group(filter).empty() &&
         mosquitto_sub_topic_check(filter.c_str()) == MOSQ_ERR_SUCCESS &&
         mosquitto_validate_utf8(filter.data(), static_cast<int>(filter.size())) ==
             MOSQ_ERR_SUCCESS;
}

bool filters_overlap(std::string_view one, std::string_view other) {
  return topic_levels_overlap(without_share_group(one), without_share_group(other));
}

bool topic_matches(const std::string& filter, const std::string& topic) {
  bool matches = false;
  mosquitto_topic_matches_sub(std::string(without_share_group(filter)).c_str(), topic.c_str(),
                              &matches);
  return matches;
}

Broker::Broker(Receiver receiver) : receiver_(std::move(receiver)) {
  [[maybe_unused]] static const int initialized = mosquitto_lib_init();
}

Broker::~Broker() { mosquitto_destroy(client_); }

// ---------------------------------------------------------------- errors and answers

void Broker::check(int code) {
  if (code != MOSQ_ERR_SUCCESS && !error_) {
    const std::string why =
        code == MOSQ_ERR_ERRNO ? std::generic_category().message(errno) : mosquitto_strerror(code);
    error_ = {"the broker: " + why.substr(0, why.find_last_not_of('.') + 1)};
  }
}

BrokerResult Broker::state() const { return error_ ? std::unexpected(*error_) : BrokerResult(); }

void Broker::requested(int code, int id, Request request) {
  check(code);
  if (request.answer != Answer::ignored) {
    last_progress_ = std::chrono::steady_clock::now();
    answers_due_ = last_progress_ + answer_interval;
    awaited_[id] = std::move(request);
  }
}

void Broker::answered(int id, int reason, std::string_view request) {
  ++answers_;
  const auto awaited = awaited_.extract(id);
  if (reason >= MQTT_RC_UNSPECIFIED && awaited && awaited.mapped().answer == Answer::required &&
      !error_) {
    error_ = {fmt::format("the broker refuses {} {}: {}", request, awaited.mapped().topic,
                          mosquitto_reason_string(reason)),
              reason != MQTT_RC_SERVER_UNAVAILABLE && reason != MQTT_RC_SERVER_BUSY &&
                  reason != MQTT_RC_QUOTA_EXCEEDED};
  }
}

// Mosquitto drops even answers while max_queued_messages packets wait for the socket. It answers in
// order, so the answer to a later barrier also ends the wait.
void Broker::check_overdue_answers() {
  const auto now = std::chrono::steady_clock::now();
  if (now < answers_due_) {
    return;
  }
  answers_due_ = now + answer_interval;
  int barrier = 0;
  for (auto& [id, request] : awaited_) {
    if (request.is_about_filter) {
      check(barrier == 0 ? mosquitto_unsubscribe(client_, &barrier, barrier_filter)
                         : MOSQ_ERR_SUCCESS);
      request.later_barriers.insert(barrier);
    }
  }
}

void Broker::unsubscribed(int id) {
  answered(id, MQTT_RC_SUCCESS, {});
  std::erase_if(awaited_, [&](auto& each) { return each.second.later_barriers.contains(id); });
}

void Broker::published(int id, int reason) {
  const bool is_dropped =
      reason == MQTT_RC_PACKET_TOO_LARGE || reason == MQTT_RC_TOPIC_NAME_INVALID;
  if (is_dropped && awaited_.contains(id)) {
    dropped_.emplace_back(awaited_[id].topic, mosquitto_reason_string(reason));
  }
  answered(id, is_dropped ? MQTT_RC_SUCCESS : reason, "a message of");
}

void Broker::set_callbacks() {
  mosquitto_connect_v5_callback_set(client_, [](mosquitto*, void* self, int reason, int flags,
                                                const mosquitto_property* told) {
    auto& broker = *static_cast<Broker*>(self);
    broker.greeting_ = {.has_session = flags % 2 == 1,
                        .can_retain = is_available(told, MQTT_PROP_RETAIN_AVAILABLE),
                        .can_share = is_available(told, MQTT_PROP_SHARED_SUB_AVAILABLE),
                        .can_identify = is_available(told, MQTT_PROP_SUBSCRIPTION_ID_AVAILABLE)};
    broker.answered(0, reason, "the connection of");
  });
  mosquitto_subscribe_callback_set(
      client_, [](mosquitto*, void* self, int id, int, const int* qos) {
        static_cast<Broker*>(self)->answered(id, *qos, "a subscription to");
      });
  mosquitto_unsubscribe_callback_set(client_, [](mosquitto*, void* self, int id) {
    static_cast<Broker*>(self)->unsubscribed(id);
  });
  mosquitto_publish_v5_callback_set(
      client_, [](mosquitto*, void* self, int id, int reason, const mosquitto_property*) {
        static_cast<Broker*>(self)->published(id, reason);
      });
  mosquitto_message_v5_callback_set(
      client_, [](mosquitto*, void* self, const mosquitto_message* got,
                  const mosquitto_property* properties) {
        auto& broker = *static_cast<Broker*>(self);
        Received message{.topic = got->topic,
                         .payload = {static_cast<const char*>(got->payload),
                                     static_cast<std::size_t>(got->payloadlen)},
                         .is_retained = got->retain,
                         .packet_id = static_cast<std::uint16_t>(got->mid)};
        read_message_properties(properties, message);
        ++broker.messages_;
        broker.received_bytes_ += message.topic.size() + message.payload.size();
        broker.receiver_(message);
      });
}

// ---------------------------------------------------------------- requests

BrokerResult Broker::connect(const BrokerSettings& settings, const Session& session) {
  client_ = mosquitto_new(session.client_id.c_str(), !session.is_persistent, this);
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
  set_callbacks();
  constexpr std::uint32_t max_header_bytes = 128U << 10U;  // topic and properties
  mosquitto_property* properties = nullptr;
  mosquitto_property_add_int32(&properties, MQTT_PROP_MAXIMUM_PACKET_SIZE,
                               max_payload_bytes + max_header_bytes);
  mosquitto_property_add_int16(&properties, MQTT_PROP_RECEIVE_MAXIMUM, session.receive_max);
  if (session.is_persistent) {
    mosquitto_property_add_int32(&properties, MQTT_PROP_SESSION_EXPIRY_INTERVAL, UINT32_MAX);
  }
  const int code = mosquitto_connect_bind_v5(client_, settings.host.c_str(), settings.port,
                                             broker_keep_alive.count(), nullptr, properties);
  requested(code, 0, {session.client_id});
  mosquitto_property_free_all(&properties);
  while (awaits_answer() && send() && receive(100ms)) {
  }
  return state();
}

void Broker::subscribe(const Subscription& subscription) {
  int options = subscription.retained == Retained::always   ? MQTT_SUB_OPT_SEND_RETAIN_ALWAYS
                : subscription.retained == Retained::if_new ? MQTT_SUB_OPT_SEND_RETAIN_NEW
                                                            : MQTT_SUB_OPT_SEND_RETAIN_NEVER;
  options += subscription.keeps_retain_flag ? MQTT_SUB_OPT_RETAIN_AS_PUBLISHED : 0;
  mosquitto_property* properties = nullptr;
  if (subscription.identifier != 0 && greeting_.can_identify) {
    mosquitto_property_add_varint(&properties, MQTT_PROP_SUBSCRIPTION_IDENTIFIER,
                                  subscription.identifier);
  }
  int id = 0;
  std::string filter = subscription.filter;
  std::string end_topic = subscription.end_topic;
  const std::array<char*, 2> filters{filter.data(), end_topic.data()};
  const int code =
      mosquitto_subscribe_multiple(client_, &id, end_topic.empty() ? 1 : 2, filters.data(),
                                   subscription.qos, options, properties);
  mosquitto_property_free_all(&properties);
  requested(code, id, {subscription.filter, subscription.answer, true});
}

void Broker::unsubscribe(const std::string& filter, Answer answer) {
  int id = 0;
  const int code = mosquitto_unsubscribe(client_, &id, filter.c_str());
  requested(code, id, {filter, answer, true});
}

void Broker::request_barrier() { unsubscribe(barrier_filter); }

void Broker::publish_retained(const std::string& topic, std::string_view payload,
                              MessageExpiry expiry, const std::string& publisher) {
  constexpr std::ptrdiff_t max_levels = 200;  // Mosquitto closes the connection beyond it
  if (!greeting_.can_retain) {
    error_ = {"the broker keeps no retained messages", true};
    return;
  }
  mosquitto_property* properties = nullptr;
  if (expiry.seconds != 0) {
    mosquitto_property_add_int32(&properties, MQTT_PROP_MESSAGE_EXPIRY_INTERVAL, expiry.seconds);
    mosquitto_property_add_string_pair(&properties, MQTT_PROP_USER_PROPERTY, expiry_property,
                                       std::to_string(expiry.unix_ms).c_str());
  }
  mosquitto_property_add_string_pair(&properties, MQTT_PROP_USER_PROPERTY, publisher_property,
                                     publisher.c_str());
  int id = 0;
  const int code =
      std::ranges::count(topic, '/') >= max_levels ? MOSQ_ERR_INVAL
      : payload.size() > max_payload_bytes
          ? MOSQ_ERR_OVERSIZE_PACKET
          : mosquitto_publish_v5(client_, &id, topic.c_str(), static_cast<int>(payload.size()),
                                 payload.data(), 1, true, properties);
  mosquitto_property_free_all(&properties);
  if (code == MOSQ_ERR_OVERSIZE_PACKET) {
    dropped_.emplace_back(topic, "it exceeds 32 MiB or the limit of the broker");
  } else if (code == MOSQ_ERR_INVAL || code == MOSQ_ERR_MALFORMED_UTF8) {
    dropped_.emplace_back(topic, "the topic is too long or deep");
  } else {
    sent_bytes_ += topic.size() + payload.size();
    requested(code, id, {topic});
  }
}

// ---------------------------------------------------------------- the socket

bool Broker::is_ready(short events, std::chrono::milliseconds timeout) const {
  pollfd socket{.fd = mosquitto_socket(client_), .events = events, .revents = 0};
  return ::poll(&socket, 1, static_cast<int>(timeout.count())) > 0;
}

bool Broker::is_closed_within(std::chrono::milliseconds timeout) const {
  return is_ready(POLLRDHUP, timeout);
}

BrokerResult Broker::send() {
  if (!error_) {
    check(mosquitto_loop_misc(client_));
    check_overdue_answers();
  }
  // The rest must not wait for the next call, which may follow messages that are not stored yet.
  while (!error_) {
    check(mosquitto_loop_write(client_, 1));
    if (error_ || !mosquitto_want_write(client_) || awaited_.contains(0)) {
      break;
    }
    check(is_ready(POLLOUT, broker_keep_alive) ? MOSQ_ERR_SUCCESS : MOSQ_ERR_KEEPALIVE);
    last_progress_ = std::chrono::steady_clock::now();
  }
  return state();
}

std::expected<bool, BrokerError> Broker::receive(std::chrono::milliseconds timeout) {
  const auto has_read_packet = [&] {
    const std::uint64_t before = answers_ + messages_;
    check(error_ ? MOSQ_ERR_SUCCESS : mosquitto_loop_read(client_, 1));
    return answers_ + messages_ != before;
  };
  bool has_bytes = has_read_packet();  // TLS may hold bytes that the socket no longer shows
  if (!has_bytes && !error_ && is_ready(POLLIN, timeout)) {
    has_read_packet();
    has_bytes = true;
  }
  const auto now = std::chrono::steady_clock::now();
  last_progress_ = has_bytes ? now : last_progress_;
  if (awaits_answer() && now - last_progress_ > 2 * broker_keep_alive) {
    check(MOSQ_ERR_KEEPALIVE);
  }
  if (error_) {
    return std::unexpected(*error_);
  }
  return has_bytes;
}

BrokerResult Broker::drain() {
  constexpr int max_unasked_packets = 1000;  // a busy topic must not hold up the caller
  bool has_bytes = true;
  for (int packets = 0;
       send() && (awaits_answer() || (has_bytes && packets++ < max_unasked_packets));) {
    has_bytes = receive(awaits_answer() ? 1s : 0s).value_or(false);
  }
  return state();
}

// A socket that is closed with unread bytes sends a reset, which may overtake acknowledgements.
void Broker::close() {
  const int socket = mosquitto_socket(client_);
  ::shutdown(socket, SHUT_WR);
  std::array<char, 1U << 16U> discarded{};
  while (socket >= 0 && is_ready(POLLIN, 5s) &&
         ::recv(socket, discarded.data(), discarded.size(), 0) > 0) {
  }
  check(MOSQ_ERR_NO_CONN);
}

}  // namespace starling::cli
