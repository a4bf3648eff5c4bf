// The warnings and figures of one direction of the MQTT bridge.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/kvctl/feed/mqtt/mqtt_bridge.h"
#include "client/kvctl/feed/service.h"
#include "client/kvctl/feed/service_report.h"

namespace starling::cli {

// Tells standard error and the node. Only the thread of its direction may use it.
class BridgeStatus {
 public:
  BridgeStatus(const Globals& globals, const BridgePlan& plan) : globals_(globals), plan_(plan) {}

  // `direction` is "in" or "out". `name` is the client ID, or else a text that restarts keep. Call
  // it before any figure.
  void begin_report(const std::string& direction, const std::string& name);
  [[nodiscard]] ServiceReport& report() { return report_.value(); }
  void note(const std::string& sentence) const;

  // These two return after a pause, if another attempt may work. Otherwise the process ends.
  void node_failed(const Error& error);
  void broker_failed(const BrokerError& error);
  void node_works();
  void connected();
  // Call it in each round of a connection.
  void note_traffic(Broker& broker);

  void dropped(std::uint64_t messages, const std::string& sentence);
  // With `is_lasting` the key counts as failing until `key_works`, otherwise for five minutes.
  void key_failed(const std::string& key, const std::string& reason, bool is_lasting);
  void key_works(const std::string& key);
  void forget_failing_keys();

 private:
  using Clock = std::chrono::steady_clock;
  struct FailingKey {
    std::string reason;
    Clock::time_point until;
  };

  [[noreturn]] void stop(const Failure& failure);
  void report_problem();
  void report_failing_keys();

  const Globals& globals_;
  const BridgePlan& plan_;
  std::optional<ServiceReport> report_;
  Outage node_outage_{globals_, "mqtt"};
  Outage broker_outage_{globals_, "mqtt"};
  std::string node_problem_;
  std::string broker_problem_;
  std::string name_;
  std::optional<Clock::time_point> connected_at_;
  int short_connections_ = 0;                  // in a row
  std::map<std::string, FailingKey> failing_;  // by the shortened key; at most 10,000
  Clock::time_point next_failing_check_;
};

}  // namespace starling::cli
