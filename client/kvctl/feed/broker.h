// One connection to an MQTT 5 broker, with libmosquitto.
#pragma once

#include <chrono>
#include <cstddef>
#include <expected>
#include <functional>
#include <map>
#include <optional>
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
  std::string client_id;
  std::optional<Tls> tls{};
  std::string user{};
  std::string password{};
};

struct BrokerError {
  std::string message;
  bool is_refusal = false;  // of the login, a subscription or a message: no retry helps
};
using BrokerResult = std::expected<void, BrokerError>;

[[nodiscard]] bool is_topic_filter(const std::string& filter);
// True if some topic matches both.
[[nodiscard]] bool filters_overlap(std::string_view one, std::string_view other);
[[nodiscard]] bool topic_matches(const std::string& filter, const std::string& topic);

// After an error, make a new one. Only one thread may use it.
class Broker {
 public:
  struct Received {
    std::string topic;
    std::string_view payload;
    bool is_retained = false;  // it comes because of a subscription, not of a publisher
  };
  // The broker gets its acknowledgement when this function has returned.
  using Receiver = std::function<void(const Received&)>;
  // With `persistent`, the broker keeps subscriptions and messages while the client is away.
  enum class SessionKind : std::uint8_t { clean, persistent };
  // When a subscription brings the retained messages. `always` has QoS 0, the others 1.
  enum class Retained : std::uint8_t { always, if_new, never };

  explicit Broker(Receiver receiver);
  ~Broker();
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;

  [[nodiscard]] BrokerResult connect(const BrokerSettings& settings, SessionKind kind);
  // The messages of this connection do not come back.
  [[nodiscard]] BrokerResult subscribe(const std::string& filter, Retained retained);
  // With QoS 1. An empty payload removes the retained message.
  [[nodiscard]] BrokerResult publish_retained(const std::string& topic, std::string_view payload);
  // The topic and the reason of each message that the broker can never take, since the last call.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> take_dropped() {
    return std::exchange(dropped_, {});
  }
  // Sends and receives, and waits up to `timeout` for the first bytes.
  [[nodiscard]] BrokerResult step(std::chrono::milliseconds timeout);
  // Until the broker has answered all requests, and no message is waiting.
  [[nodiscard]] BrokerResult drain();

 private:
  [[nodiscard]] BrokerResult checked(int code) const;
  void answered(int reason, std::string_view request);
  void published(int id, int reason);

  mosquitto* client_ = nullptr;
  Receiver receiver_;
  std::size_t unanswered_ = 0;
  std::size_t received_ = 0;
  bool can_retain_ = true;
  std::map<int, std::string> topics_;  // of unanswered messages
  std::vector<std::pair<std::string, std::string>> dropped_;
  std::optional<BrokerError> error_;
};

}  // namespace starling::cli
