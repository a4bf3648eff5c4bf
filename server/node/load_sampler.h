// Turns the counters of a node into rates.
#pragma once

#include "server/runtime/host.h"
#include "server/telemetry/metrics.h"

namespace starling {

// Runs on: main thread.
class LoadSampler {
 public:
  struct Rates {  // per second
    double cpu_cores = 0;
    double requests = 0;       // of both protocols
    double traffic_bytes = 0;  // of clients and peers, in both directions
    double resp_commands = 0;
    double resp_bytes_received = 0;
    double resp_bytes_sent = 0;
  };

  // Call it once a second.
  void sample(const ShellCounters& counters);
  [[nodiscard]] const Rates& rates() const { return rates_; }

 private:
  ShellCounters last_;
  double cpu_seconds_ = process_cpu_seconds();
  Rates rates_;
};

}  // namespace starling
