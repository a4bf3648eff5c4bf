// A load generator for RESP servers: closed loop with pipelining, as in redis-benchmark, or open
// loop at a fixed rate.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "bench/kvbench/histogram.h"

namespace starling::bench {

struct RespLoad {
  unsigned connections = 50;
  // Closed loop: each connection sends this many commands at once and waits for all replies.
  unsigned pipeline = 1;
  // Open loop: commands per second of all connections together. Command i is sent at begin + i /
  // rate, even if earlier ones are unanswered, and its latency counts from that time. 0: closed
  // loop.
  double rate = 0;
  unsigned burst = 1;          // open loop: so many commands are due together, on one connection
  std::uint64_t requests = 0;  // 0: as many as fit into `seconds`
  double seconds = 1;
  std::uint64_t max_requests = UINT64_MAX;  // closed loop: the run ends early after so many
  // Open loop: the report leaves out the replies of the first seconds, and those that come after
  // the last command was due.
  double warm_up_seconds = 0;
};

struct RespLoadReport {
  std::uint64_t replies = 0;
  std::uint64_t errors = 0;  // included in `replies`
  std::string first_error;
  double seconds = 0;    // from the first command to the last reply
  Histogram latency_us;  // without errors

  [[nodiscard]] double per_second() const {
    return seconds > 0 ? static_cast<double>(replies) / seconds : 0;
  }
};

// Appends one command.
using NextCommand = std::function<void(std::string& out)>;

// Lets a caller measure a server without the work of opening and closing connections.
struct LoadEvents {
  std::function<void()> connected = [] {};  // before the first command
  std::function<void()> answered = [] {};   // after the last reply
};

// Throws Failure if a connection breaks, or if nothing is answered for a minute.
RespLoadReport run_resp_load(std::uint16_t port, const RespLoad& load, const NextCommand& next,
                             const LoadEvents& events = {});

}  // namespace starling::bench
