#include "client/kvctl/feed/mqtt/mqtt_status.h"

#include <ranges>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"

namespace starling::cli {
namespace {

// Mosquitto 2.0 closes a connection without a reason when another client takes its session. Two
// clients that both reconnect do that to each other again and again.
constexpr std::chrono::seconds short_connection{5};
constexpr int short_connections_of_takeover = 3;

}  // namespace

void BridgeStatus::begin_report(const std::string& direction, const std::string& name) {
  name_ = name;
  report_.emplace(plan_.node, plan_.db,
                  ServiceReport::Name{"mqtt", direction, name + "@" + plan_.broker.address()},
                  globals_);
}

void BridgeStatus::note(const std::string& sentence) const {
  print_note(globals_, "mqtt", sentence);
}

// ---------------------------------------------------------------- outages

void BridgeStatus::stop(const Failure& failure) {
  if (report_) {
    report_->set_problem(failure.what + "; " + failure.advice);
    report_.reset();  // sends the last report
  }
  exit_with(globals_, failure);
}

void BridgeStatus::report_problem() {
  if (report_) {
    report_->set_problem(node_problem_.empty() ? broker_problem_ : "the node: " + node_problem_);
  }
}

void BridgeStatus::node_failed(const Error& error) {
  if (!may_pass(error)) {
    stop(describe(error, "mqtt", fmt::format("{}", fmt::join(globals_.nodes, ", "))));
  }
  node_problem_ = error.message;
  report_problem();
  node_outage_.failed(node_problem_);
}

void BridgeStatus::node_works() {
  if (!std::exchange(node_problem_, {}).empty()) {
    report_problem();
    node_outage_.ended();
  }
}

void BridgeStatus::broker_failed(const BrokerError& error) {
  if (error.is_refusal) {
    stop({.exit = exit_refused,
          .code = "refused",
          .what = "mqtt: " + error.message,
          .where = plan_.broker.address(),
          .cause = {},
          .advice = "check the settings of the broker, --client-id, and "
                    "--broker-user with its permissions"});
  }
  const auto since = std::exchange(connected_at_, std::nullopt);
  short_connections_ =
      since && Clock::now() - *since < short_connection ? short_connections_ + 1 : 0;
  broker_problem_ =
      short_connections_ < short_connections_of_takeover
          ? error.message
          : fmt::format(
                "the broker closes each connection within seconds. Another client probably has "
                "the ID {} and takes messages of this bridge: give each bridge its own --client-id",
                name_);
  report_problem();
  broker_outage_.failed(broker_problem_);
}

void BridgeStatus::connected() { connected_at_ = Clock::now(); }

void BridgeStatus::note_traffic(Broker& broker) {
  const auto [sent, received] = broker.take_bytes();
  report().add_bytes(sent, received);
  const auto now = Clock::now();
  if (now - connected_at_.value_or(now) >= short_connection) {
    short_connections_ = 0;
  }
  if (short_connections_ < short_connections_of_takeover &&
      !std::exchange(broker_problem_, {}).empty()) {
    report_problem();
    broker_outage_.ended();
  }
  if (now >= next_failing_check_) {
    next_failing_check_ = now + std::chrono::seconds(1);
    std::erase_if(failing_, [&](const auto& each) { return each.second.until <= now; });
    report_failing_keys();
  }
}

// ---------------------------------------------------------------- messages and keys

void BridgeStatus::dropped(std::uint64_t messages, const std::string& sentence) {
  report().add_dropped(messages);
  note(sentence);
}

void BridgeStatus::key_failed(const std::string& key, const std::string& reason, bool is_lasting) {
  constexpr std::size_t max_keys = 10'000;
  if (failing_.size() < max_keys) {
    failing_[escaped_key(key)] = {
        reason, is_lasting ? Clock::time_point::max() : Clock::now() + std::chrono::minutes(5)};
  }
}

void BridgeStatus::key_works(const std::string& key) {
  if (!failing_.empty()) {
    failing_.erase(escaped_key(key));
  }
}

void BridgeStatus::forget_failing_keys() { failing_.clear(); }

void BridgeStatus::report_failing_keys() {
  std::vector<std::string> examples;
  for (const auto& [key, failure] : failing_ | std::views::take(3)) {
    examples.push_back(key + ": " + failure.reason);
  }
  report().set_failing_keys(failing_.size(), std::move(examples));
}

}  // namespace starling::cli
