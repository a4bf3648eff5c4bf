// One connection to an MQTT 5 broker, with libmosquitto.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <starling/options.h>

struct mosquitto;

namespace starling::cli {

struct BrokerSettings {
  std::string host;
  int port = 1883;
  std::optional<Tls> tls{};
  std::string user{};
  std::string password{};

  [[nodiscard]] std::string address() const { return host + ":" + std::to_string(port); }
};

struct BrokerError {
  std::string message;
  bool is_refusal = false;  // of the login, a subscription or a message: no retry helps
};
using BrokerResult = std::expected<void, BrokerError>;

// The highest --max-value of a node. The broker is told not to send larger messages.
inline constexpr std::size_t max_payload_bytes = 32U << 20U;

// These functions also take the filter of a shared subscription, as "$share/group/alerts/#".
[[nodiscard]] bool is_topic_filter(const std::string& filter);
[[nodiscard]] inline bool is_shared_filter(std::string_view filter) {
  return filter.starts_with("$share/");
}
// True if some topic matches both.
[[nodiscard]] bool filters_overlap(std::string_view one, std::string_view other);
[[nodiscard]] bool topic_matches(const std::string& filter, const std::string& topic);

// The end of a message, for a publisher that sets one.
struct MessageExpiry {
  std::uint32_t seconds = 0;  // the Message Expiry Interval; 0: none
  std::int64_t unix_ms = 0;   // the exact time, a user property that only bridges send; 0: none
};

// After an error, make a new one. Only one thread may use it.
class Broker {
 public:
  struct Received {
    std::string topic;
    std::string_view payload;
    bool is_retained = false;
    std::uint16_t packet_id = 0;     // 0 for QoS 0
    std::uint32_t subscription = 0;  // Subscription::identifier
    MessageExpiry expiry{};
    std::string publisher{};  // of publish_retained; empty: no bridge has sent the message
  };
  using Receiver = std::function<void(const Received&)>;

  struct Session {
    std::string client_id;
    // The broker keeps subscriptions and messages while the client is away.
    bool is_persistent = false;
    std::uint16_t receive_max = 1000;  // of unacknowledged messages
  };
  struct Greeting {
    bool has_session = false;
    bool can_retain = true;
    bool can_share = true;
    bool can_identify = true;  // it supports Subscription::identifier
  };

  // When a subscription brings the retained messages.
  enum class Retained : std::uint8_t { always, if_new, never };
  // `optional`: a refusal is no error. `ignored`: nor is the answer awaited.
  enum class Answer : std::uint8_t { required, optional, ignored };
  struct Subscription {
    std::string filter;
    Retained retained = Retained::never;
    int qos = 1;
    std::uint32_t identifier = 0;    // 1 to 2^28 - 1; 0: none
    bool keeps_retain_flag = false;  // "Retain As Published"
    Answer answer = Answer::required;
    // Is subscribed in the same packet. Its retained message follows those of `filter`, unless
    // Mosquitto cuts that list because its queue is full.
    std::string end_topic{};
  };

  explicit Broker(Receiver receiver);
  ~Broker();
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;

  [[nodiscard]] BrokerResult connect(const BrokerSettings& settings, const Session& session);
  [[nodiscard]] const Greeting& greeting() const { return greeting_; }

  // These four only queue a request; `send` and `receive` report their errors.
  void subscribe(const Subscription& subscription);
  void unsubscribe(const std::string& filter, Answer answer = Answer::optional);
  // A request without effect. Its answer follows the messages that earlier requests have brought.
  void request_barrier();
  // With QoS 1. An empty payload removes the retained message.
  void publish_retained(const std::string& topic, std::string_view payload, MessageExpiry expiry,
                        const std::string& publisher);
  // The topic and the reason of each message that the broker can never take, since the last call.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> take_dropped() {
    return std::exchange(dropped_, {});
  }

  // Sends the queued requests, and the acknowledgements of all received messages. No other
  // function acknowledges a message, except `drain`.
  [[nodiscard]] BrokerResult send();
  // Reads about one packet. False if no bytes have come within `timeout`.
  [[nodiscard]] std::expected<bool, BrokerError> receive(std::chrono::milliseconds timeout);
  // Sends and receives until the broker has answered all requests, and no message is waiting.
  [[nodiscard]] BrokerResult drain();
  // Ends the connection so that the broker still reads all that was sent.
  void close();
  // Waits without reading. True if the broker closes the connection within `timeout`.
  [[nodiscard]] bool is_closed_within(std::chrono::milliseconds timeout) const;

  [[nodiscard]] bool awaits_answer() const { return !awaited_.empty(); }
  [[nodiscard]] std::uint64_t answer_count() const { return answers_; }
  // Of topics and payloads, sent and received, since the last call.
  [[nodiscard]] std::pair<std::uint64_t, std::uint64_t> take_bytes() {
    return {std::exchange(sent_bytes_, 0), std::exchange(received_bytes_, 0)};
  }

 private:
  struct Request {
    std::string topic;  // or filter
    Answer answer = Answer::required;
    bool is_about_filter = false;
    std::set<int> later_barriers{};  // the answer to one of these ends the wait
  };

  void set_callbacks();
  void check_overdue_answers();
  void unsubscribed(int id);
  void check(int code);
  [[nodiscard]] BrokerResult state() const;
  [[nodiscard]] bool is_ready(short events, std::chrono::milliseconds timeout) const;
  void requested(int code, int id, Request request);
  void answered(int id, int reason, std::string_view request);
  void published(int id, int reason);

  mosquitto* client_ = nullptr;
  Receiver receiver_;
  Greeting greeting_;
  std::map<int, Request> awaited_;  // by packet ID; 0 is the connection
  std::chrono::steady_clock::time_point last_progress_;
  std::chrono::steady_clock::time_point answers_due_;
  std::uint64_t answers_ = 0;
  std::uint64_t messages_ = 0;
  std::uint64_t sent_bytes_ = 0;
  std::uint64_t received_bytes_ = 0;
  std::vector<std::pair<std::string, std::string>> dropped_;
  std::optional<BrokerError> error_;  // the first one
};

}  // namespace starling::cli
