// The interface through which the RESP listener uses its node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/error.h"
#include "server/replica/replica.h"

namespace starling::resp {

// The runs of BGREWRITEAOF. A time of -1 says that there is no such run, as in INFO.
struct RewriteFacts {
  std::uint64_t count = 0;  // with the current one
  std::uint64_t failures_in_a_row = 0;
  std::int64_t last_seconds = -1;
  std::int64_t current_seconds = -1;
  bool is_scheduled = false;  // another one follows the current one
};

// Figures for INFO, and the node's own options for CONFIG GET.
struct NodeFacts {
  std::string version;
  std::string name;
  std::string system;  // "Linux 6.1.0 x86_64"
  std::string executable;
  std::string config_file;  // empty if there is none
  std::uint16_t port = 0;
  std::uint64_t uptime_seconds = 0;
  std::uint64_t memory_bytes = 0;  // resident
  std::uint64_t memory_peak_bytes = 0;
  std::uint64_t memory_limit = 0;         // --memory
  std::uint64_t system_memory_bytes = 0;  // of the machine, or the limit of its cgroup
  replica::DataBound data_bound;
  std::uint64_t eviction_periods = 0;  // how often this data directory was set to evict keys
  std::uint64_t user_cpu_us = 0;
  std::uint64_t system_cpu_us = 0;
  std::uint64_t main_user_cpu_us = 0;  // of the thread that runs commands
  std::uint64_t main_system_cpu_us = 0;
  std::uint64_t io_threads = 0;  // --io-threads
  std::uint64_t process = 0;
  std::uint64_t durable_until_unix_s = 0;  // everything accepted up to then is on disk
  std::uint64_t native_requests_shed = 0;  // refused because of overload
  RewriteFacts rewrites;
  std::vector<std::string> security_file_problems;  // of files whose content is not in force
  // The following figures belong to the RESP listener alone.
  std::uint64_t bytes_received = 0;
  std::uint64_t bytes_sent = 0;
  std::uint64_t reads = 0;  // that brought bytes from a client
  std::uint64_t writes = 0;
  std::uint64_t connections_rejected = 0;
  std::uint64_t commands_per_second = 0;
  double kib_received_per_second = 0;
  double kib_sent_per_second = 0;
  std::vector<std::pair<std::string, std::string>> options;  // as CONFIG GET answers

  // A node without --max-data shows --memory.
  [[nodiscard]] std::uint64_t maxmemory() const {
    return data_bound.max_bytes > 0 ? data_bound.max_bytes : memory_limit;
  }
};

// Runs on: main thread.
class Backend {
 public:
  Backend() = default;
  Backend(const Backend&) = delete;
  Backend& operator=(const Backend&) = delete;
  virtual ~Backend() = default;

  [[nodiscard]] virtual replica::Replica& replica() = 0;
  [[nodiscard]] virtual replica::Now now() const = 0;
  // Reads these rows from the disk on other threads, then calls `done` on the main thread.
  virtual void fetch(std::vector<std::string> rows, std::function<void()> done) = 0;
  // The caller wrote replies, and they leave at the end of a tick: run one soon. `bytes` is the
  // size of the request.
  virtual void want_tick(std::size_t bytes) = 0;
  // A tick must run at this moment (monotonic) at the latest, because a client waits for it.
  virtual void wake_by(std::uint64_t monotonic_us) = 0;
  [[nodiscard]] virtual bool tick_is_full() const = 0;
  // A random number, for example for SRANDMEMBER. The core has no source of its own.
  [[nodiscard]] virtual std::uint64_t random() = 0;
  [[nodiscard]] virtual NodeFacts facts() const = 0;
  // Writes a line of a script to the log of the node.
  virtual void log_line(bool warns, std::string_view line) = 0;
  // CONFIG SET: changes options of the node, all or none. The error is a sentence that names the
  // option.
  using NewOptions = std::vector<std::pair<std::string, std::string>>;
  [[nodiscard]] virtual Expected<void> change(const NewOptions& options) = 0;
  // CONFIG REWRITE: writes the changed options to the configuration file.
  [[nodiscard]] virtual Expected<void> rewrite_config() {
    return errors::conflict("The server is running without a config file");
  }
  // BGREWRITEAOF. Returns false if it waits for an earlier one. A store without files needs only
  // the checkpoint.
  [[nodiscard]] virtual bool rewrite_state() {
    replica().request_checkpoint();
    return true;
  }
  // SHUTDOWN: the node stops as on SIGTERM.
  virtual void shut_down() = 0;
};

}  // namespace starling::resp
