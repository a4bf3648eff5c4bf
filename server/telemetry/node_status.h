// The status that the HTTP listener shows. The main thread creates it, and the HTTP thread reads
// it. It never changes after its creation.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/replica.h"
#include "server/replica/shards/member_report.h"
#include "server/telemetry/fault_log.h"
#include "server/telemetry/history.h"
#include "server/telemetry/metrics.h"
#include "wire/shard/routes.h"

namespace starling {

// The figures of a mirror or MQTT bridge. They name no keys.
struct ServiceFigures {
  std::string service;
  std::string direction;
  std::string db;
  std::string subject;
  std::uint64_t up = 0;  // or 1
  double lag_seconds = 0;
  std::uint64_t backlog = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t failing_keys = 0;
  std::uint64_t dropped = 0;
};

// The figures that `Meters` derives from the core and the Redis listener.
struct Measurements {
  std::uint64_t monotonic_us = 0;                    // when they were taken
  std::optional<double> lag_seconds;                 // of this node; empty: it hears no member
  std::map<std::uint64_t, double> peer_lag_seconds;  // of connected members, by node
  std::vector<std::uint64_t> keys;                   // by database; empty: unknown
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
  std::map<std::string, Durations> command_durations;  // by name
  std::vector<ServiceFigures> services;
  History history;
};

struct NodeStatus {
  std::string name;
  std::string cluster;
  bool stopping = false;
  replica::View view;
  shard::Routes routes;                                    // empty without shards
  std::map<std::uint64_t, replica::MemberReport> reports;  // of the members of `routes`, by node
  ShellCounters counters;
  Measurements measured;
  double requests_per_second = 0;
  struct CertificateFile {  // the earliest times among its certificates
    std::string path;
    std::chrono::sys_seconds renewal;
    std::chrono::sys_seconds expiry;
  };
  std::vector<CertificateFile> certificates;  // empty without TLS
  std::deque<Fault> faults;                   // the latest first
  double cpu_cores = 0;  // CPU use of the last second: 1.5 means one and a half cores
};

// Passes the node status from the main thread to the HTTP thread. The core creates a status only
// when an HTTP request needs one.
class StatusBoard {
 public:
  struct Answer {
    std::shared_ptr<const NodeStatus> snapshot;  // null while the node is starting
    std::chrono::steady_clock::duration age{};   // above `fresh` if the core does not respond
  };
  static constexpr std::chrono::milliseconds fresh{250};
  static constexpr std::chrono::milliseconds timeout{1000};

  // Sets the function that asks the core to publish a new status. The HTTP thread calls it when the
  // last status is too old. An empty `ask` removes the function.
  void serve(std::function<void()> ask);
  // Runs on: main thread.
  void publish(std::shared_ptr<const NodeStatus> snapshot);
  // Returns the latest status. Waits at most `timeout` for a new one. Runs on: HTTP thread.
  [[nodiscard]] Answer get();

 private:
  using Clock = std::chrono::steady_clock;

  std::mutex mutex_;
  std::condition_variable published_;
  std::function<void()> ask_;
  std::shared_ptr<const NodeStatus> last_;
  Clock::time_point taken_;
  Clock::time_point waited_;  // the end of the last wait that timed out
};

}  // namespace starling
