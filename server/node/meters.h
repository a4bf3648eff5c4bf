// Derives lag, key counts, latencies and their history from the core and the Redis listener.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server/node/load_sampler.h"
#include "server/node/resources.h"
#include "server/resp/server.h"
#include "server/telemetry/lag_meter.h"
#include "server/telemetry/node_status.h"

namespace starling {

// Reads only what is counted anyway, so it adds nothing to the cost of a command.
// Runs on: main thread.
class Meters {
 public:
  Meters(NodeResources& node, resp::Server& redis) : node_(node), redis_(redis) {}

  void after_second(const replica::View& view, const LoadSampler::Rates& rates);
  [[nodiscard]] Measurements read(const replica::View& view);

 private:
  // The seconds since the last sample of the history.
  struct Step {
    unsigned seconds = 0;
    double requests = 0;
    double cpu_seconds = 0;
    double lag_seconds = History::unknown;
  };

  [[nodiscard]] std::uint64_t now_us() const { return node_.events.loop.now().monotonic_us; }
  [[nodiscard]] Measurements measure_lag(const replica::View& view);
  [[nodiscard]] const std::vector<std::uint64_t>& count_keys(const replica::View& view);
  void report_to_shards(const replica::View& view, const Measurements& lags);
  void end_step(const replica::View& view);

  NodeResources& node_;
  resp::Server& redis_;
  LagMeter lag_;
  History history_;
  Step step_;
  resp::LatencyHistogram latency_before_;  // at the begin of the step
  resp::KeyspaceLookups lookups_before_;
  std::vector<std::uint64_t> keys_;
  std::vector<std::uint64_t> counted_at_;  // positions of the log and the state, state transfers
};

}  // namespace starling
