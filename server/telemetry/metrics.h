// The counters of the shell, and a writer for the text format of Prometheus.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <initializer_list>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "server/telemetry/log.h"

namespace starling {

// Counters of connections, ticks and the log. "now" marks gauges. Runs on: main thread.
struct ShellCounters {
  std::uint64_t clients = 0;  // connected now
  std::uint64_t clients_accepted = 0;
  std::uint64_t client_requests = 0;
  std::uint64_t client_requests_shed = 0;  // refused because of overload
  std::uint64_t requests_in_flight = 0;    // now
  std::uint64_t client_bytes_received = 0;
  std::uint64_t client_bytes_sent = 0;
  std::uint64_t client_buffered_bytes = 0;  // now, both directions
  std::uint64_t resp_clients = 0;           // connected now
  std::uint64_t resp_clients_accepted = 0;
  std::uint64_t resp_commands = 0;
  std::uint64_t resp_commands_shed = 0;  // refused because of overload
  std::uint64_t resp_bytes_received = 0;
  std::uint64_t resp_bytes_sent = 0;
  std::uint64_t resp_reads = 0;
  std::uint64_t resp_writes = 0;
  std::uint64_t resp_buffered_bytes = 0;   // now, both directions
  std::uint64_t resp_clients_waiting = 0;  // now: for memory, a turn, other nodes or a pause
  std::uint64_t peers = 0;                 // connections now, both directions
  std::uint64_t peers_accepted = 0;
  std::uint64_t peers_dialed = 0;
  std::uint64_t peer_dials_failed = 0;
  std::uint64_t peer_bytes_received = 0;
  std::uint64_t peer_bytes_sent = 0;
  std::uint64_t peer_buffered_bytes = 0;  // now, to be sent
  std::uint64_t disk_fetches = 0;         // requests that waited for a background disk read
  std::uint64_t state_searches = 0;
  std::uint64_t ticks = 0;
  std::uint64_t tick_us = 0;
  std::uint64_t log_records = 0;
  std::uint64_t log_bytes = 0;
  std::uint64_t log_syncs = 0;
  std::uint64_t log_sync_us = 0;
  std::uint64_t checkpoint_us = 0;
  std::uint64_t checkpoint_bytes = 0;
  std::uint64_t checkpoint_cells = 0;
  std::uint64_t checkpoint_rows = 0;
  std::uint64_t trace_spans_sent = 0;
  std::uint64_t trace_spans_dropped = 0;
};

enum class Port : std::uint8_t { client, peer, http, resp, rest };
inline constexpr std::size_t port_count = 5;

// The reason why a listener rejected a connection or a request.
enum class Rejection : std::uint8_t {
  bad_frame,       // the bytes are no frame of the protocol
  bad_message,     // the frame is valid, but its message is not valid in this state
  wrong_protocol,  // another protocol or another version
  no_hello,        // no hello message arrived in time
  too_many,        // connection limit
  slow_reader,     // the client does not read its replies
  memory,          // all buffers together exceeded their limit, and this connection had the largest
  bad_request,     // HTTP: malformed or ambiguous lengths
  unknown_path,    // HTTP
  bad_method,      // HTTP
  slow_sender,     // a request was not completed in time
  tls,             // no TLS where it is needed, or a handshake that failed
  login,           // wrong user or password
  abandoned,       // the client had given up its requests before the node read them
};
inline constexpr std::size_t rejection_count = 14;

[[nodiscard]] std::string_view name(Port port);
[[nodiscard]] std::string_view name(Rejection reason);

// Counts every rejection. Logs at most one line per second for each kind, with the remote address
// and the number of omitted lines. Never logs bytes that the remote side sent.
// May be called from any thread.
class Rejections {
 public:
  explicit Rejections(Log& log) : log_(log) {}

  void note(Port port, Rejection reason, std::string_view remote, std::string_view detail = {});
  [[nodiscard]] std::uint64_t count(Port port, Rejection reason) const;

 private:
  struct Kind {
    std::atomic<std::uint64_t> count = 0;
    std::int64_t last_line_ms = INT64_MIN / 2;
    std::uint64_t unsaid = 0;
  };
  [[nodiscard]] static std::size_t index(Port port, Rejection reason) {
    return static_cast<std::size_t>(port) * rejection_count + static_cast<std::size_t>(reason);
  }

  Log& log_;
  std::mutex lines_;  // guards the last two members of every kind
  std::array<Kind, port_count * rejection_count> kinds_;
};

// Durations as a histogram of Prometheus.
struct Durations {
  struct Bucket {
    double bound_seconds = 0;
    std::uint64_t count = 0;  // of all durations up to the bound
  };
  std::vector<Bucket> buckets;
  std::uint64_t count = 0;
  double sum_seconds = 0;
};

// Writes the Prometheus text exposition format 0.0.4. `counter`, `gauge` and `histogram` begin a
// metric family.
class MetricsText {
 public:
  struct Label {
    std::string_view name;
    std::string_view value;
  };
  using Labels = std::initializer_list<Label>;

  MetricsText& counter(std::string_view name, std::string_view help);
  MetricsText& gauge(std::string_view name, std::string_view help);
  MetricsText& histogram(std::string_view name, std::string_view help);
  // Adds a sample to the current family.
  MetricsText& sample(std::uint64_t value, Labels labels = {});
  MetricsText& sample(double value, Labels labels = {});
  MetricsText& sample(const Durations& durations, Label label);

  [[nodiscard]] std::string take() { return std::move(out_); }

 private:
  MetricsText& family(std::string_view name, std::string_view help, std::string_view type);
  MetricsText& line(std::string_view suffix, std::string_view value, Labels labels);

  std::string out_;
  std::string family_;
};

}  // namespace starling
