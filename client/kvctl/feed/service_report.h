// The figures of a mirror or bridge, which its node shows as metrics and to `kvctl doctor`
// (CRDT.REPORT in docs/reference/services.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "client/kvctl/base/command.h"

namespace starling::cli {

// A report that fails never stops the service. The functions do not wait for the network, and any
// thread may call them.
class ServiceReport {
 public:
  struct Name {
    std::string service;    // "mirror" or "mqtt"
    std::string direction;  // "up" or "down"; "in" or "out"
    std::string subject;    // the prefix (and --name) of a mirror; the client ID of a bridge
  };
  // Reports to each endpoint of `node` every two seconds, from a thread of its own. `globals` sets
  // the format of the note about a refused report.
  ServiceReport(Options node, std::uint8_t db, Name name, Globals globals = {});
  // Sends a last report, which marks the service as stopped, and waits up to two seconds for that.
  ~ServiceReport() = default;

  // Everything that the source had at this time has arrived. The lag is the time since.
  void note_caught_up(std::chrono::steady_clock::time_point as_of);
  void set_backlog(std::uint64_t changes);  // that are known and not copied yet
  // For a source that is the node itself. While the service lags, the report adds the changes
  // behind the cursor of this watch to the backlog, up to 10,000.
  void set_unread(WatchOptions watch);
  void add_bytes(std::uint64_t sent, std::uint64_t received);  // on the link to the hub or broker
  // The keys that cannot be copied now: their number, and a few of them as "key: reason".
  void set_failing_keys(std::uint64_t count, std::vector<std::string> examples);
  void add_dropped(std::uint64_t messages);  // refused by the node, or dropped by the broker
  void set_problem(std::string problem);     // the current outage or refusal; empty: none

 private:
  struct Figures {
    std::optional<std::chrono::steady_clock::time_point> caught_up;
    std::uint64_t backlog = 0;
    std::optional<WatchOptions> unread;
    std::uint64_t sent_bytes = 0;
    std::uint64_t received_bytes = 0;
    std::uint64_t failing_keys = 0;
    std::vector<std::string> examples;
    std::uint64_t dropped = 0;
    std::string problem;
  };

  void run(const std::stop_token& stop);
  [[nodiscard]] Figures figures();
  [[nodiscard]] RedisCommand report_of(const Figures& figures) const;

  const Options node_;
  const std::uint8_t db_;
  const Name name_;
  const Globals globals_;
  std::mutex mutex_;  // guards figures_
  Figures figures_;
  std::jthread thread_;  // last, because it uses the other members
};

}  // namespace starling::cli
